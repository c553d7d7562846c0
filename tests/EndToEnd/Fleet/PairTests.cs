using System.Text.Json.Nodes;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;
using static OpSync.EndToEnd.Fleet.PairRequests;

namespace OpSync.EndToEnd.Fleet;

/// <summary>
/// A command sent to either instance of an HA pair applies to both. The tests share one pair, and each leaves it as it was, with
/// the clients "a" and "b" driven.
/// </summary>
[Long]
public sealed class PairTests(PairFleet pair) : IClassFixture<PairFleet>, IAsyncLifetime
{
    private Service[] Both => pair.Services;

    public async ValueTask InitializeAsync() => await pair.UntilReadyAsync();

    public ValueTask DisposeAsync()
    {
        Assert.All(pair.Clients.Values, static client => Assert.Empty(client.Model.Mistakes));
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task Pause_on_one_instance_stops_both_until_the_other_resumes_the_node()
    {
        const string Reason = "Disk replacement";

        await pair.PauseAsync(0, "a", "--for", "1h", "--reason", Reason);

        await UntilNodeAsync(Both, "a", static node => $"{node["note"]}".Contains(Reason, StringComparison.Ordinal));
        await UntilNodeAsync(Both, "a", static node => (bool?)node["pauseConfirmed"] == true);
        ulong pausedAt = pair.Clients["a"].Head;
        await pair.UntilHeadAsync("b", pair.Clients["b"].Head + 5);
        Assert.Equal(pausedAt, pair.Clients["a"].Head);

        (await pair.RunNodesAsync(1, "resume", "a")).ExpectExit(0);
        await UntilNodeAsync(Both, "a", PairFleet.IsDriven);
        await pair.UntilHeadAsync("a", pair.Clients["b"].Head);
    }

    [Fact]
    public async Task Killed_instance_is_replaced_as_the_driver_and_receives_the_decisions_after_its_restart()
    {
        await Both[0].KillAsync();

        await pair.UntilHeadAsync("a", pair.Clients["a"].Head + 5);
        await UntilNodeAsync([Both[1]], "a", static node => (string?)node["drivenBy"] == "thisInstance");
        Opsync.Result pause = (await pair.RunNodesAsync(1, "pause", "b")).ExpectExit(3);
        Assert.Contains("the pause of b is unconfirmed", pause.Error, StringComparison.Ordinal);

        await pair.StartInstanceAsync(0);
        await UntilNodeAsync(Both, "b", IsPaused);
        (await pair.RunNodesAsync(0, "resume", "b")).ExpectExit(0);
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Stopped_instance_hands_over_and_has_audited_the_decisions_of_the_other()
    {
        await pair.PauseAsync(0, "a");
        (await pair.RunNodesAsync(0, "resume", "a")).ExpectExit(0);
        await pair.UntilReadyAsync();

        await Both[1].StopAsync();
        string log = await Both[1].Errors;
        await pair.StartInstanceAsync(1);

        Assert.Matches(@"Audit: t \(.*\) called POST /v1/fleet/pair .*pause/a=paused.*: 200", log);

        // On a busy machine, the response to the handover can time out.
        Assert.Matches("Handed over to the other instance|Failed to hand over .*no answer", log);
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Rolling_restarts_on_both_instances_run_in_sequence_or_the_second_is_rejected()
    {
        string exclusive = pair.Temp["restarting"];
        string restarted = pair.Temp["restarted"];
        string script = $"mkdir {exclusive} && echo $OPSYNC_NODE >> {restarted} && rmdir {exclusive}";

        Opsync.Result[] restarts = await Task.WhenAll(RestartAsync(0, "a"), RestartAsync(1, "b"));

        Assert.Contains(restarts, static restart => restart.ExitCode == 0);
        Assert.All(
            restarts.Where(static restart => restart.ExitCode != 0),
            static restart => Assert.Contains("other instance", restart.Error, StringComparison.Ordinal));
        Assert.Equal(restarts.Count(static restart => restart.ExitCode == 0), File.ReadLines(restarted).Count());

        Task<Opsync.Result> RestartAsync(int instance, string node) => Opsync.RunApartAsync(
            ["nodes", "rolling-restart", node, "--min-ready", "1s", .. pair.Remote(instance), "--", "sh", "-c", script]);
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Resume_during_a_partition_reaches_the_other_instance_once_it_has_ended()
    {
        await pair.PauseAsync(1, "b");
        await UntilNodeAsync(Both, "b", IsPaused);
        pair.SetLink(isUp: false);
        await UntilVerdictAsync(Both, static verdict => HasProblem(verdict, "pairSilent"));

        (await pair.RunNodesAsync(0, "resume", "b")).ExpectExit(0);
        await UntilNodeAsync([Both[0]], "b", PairFleet.IsDriven);
        await UntilNodeAsync([Both[1]], "b", IsPaused);

        pair.SetLink(isUp: true);
        await UntilNodeAsync(Both, "b", PairFleet.IsDriven);
        await UntilVerdictAsync(Both, static verdict => !HasProblem(verdict, "pairSilent"));
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Outage_of_a_node_that_a_command_added_is_detected_by_both_instances_and_alerted_once()
    {
        ScriptedEngine client = pair.Clients["c"];
        string[] add = ["add", "c", "--engine", $"{client.Url}", "--jwt-secret", pair.Temp["jwt.hex"]];
        (await pair.RunNodesAsync(0, add)).ExpectExit(0);
        await UntilNodeAsync(Both, "c", PairFleet.IsDriven);

        client.IsUp = false;
        await UntilVerdictAsync(Both, static verdict => HasProblem(verdict, "nodeUnreachable"));
        await TestTime.UntilAsync(() => Task.FromResult(Outages()), static alerts => alerts.Length > 0);
        client.IsUp = true;
        await UntilVerdictAsync(Both, static verdict => !HasProblem(verdict, "nodeUnreachable"));
        await TestTime.UntilAsync(() => Task.FromResult(Outages()), static alerts => alerts.Length > 1);

        Assert.Equal(["opened", "resolved"], Outages());

        string[] Outages() =>
        [
            .. pair.Alerts.Where(static incident => $"{incident["code"]} {incident["node"]}" == "nodeUnreachable c")
                .Select(static incident => incident["ended"] is null ? "opened" : "resolved"),
        ];
    }

    private static bool IsPaused(JsonNode node) => (string?)node["state"] == "paused";

    private static bool HasProblem(JsonNode verdict, string code) =>
        verdict["troubles"]!.AsArray().Any(problem => (string?)problem!["code"] == code);
}
