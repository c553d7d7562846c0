using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fetching;

/// <summary>The demo works with every kind of peer.</summary>
[Long]
public sealed class DemoTests
{
    [Full(Part.Program)]
    [Fact]
    public async Task Demo_with_keep_running_bans_a_malicious_peer_fails_over_and_back_and_serves_until_a_signal()
    {
        Skip.UnlessTool("curl");
        using Process demo = Opsync.Start("demo", "--keep-running", "--profile", "small", "--blocks", "20", "--peers", "3");
        try
        {
            TaskCompletionSource<string> curl = new(TaskCreationOptions.RunContinuationsAsynchronously);
            Task<string> errors = ReadErrorsAsync(demo, curl);
            string output = "";
            string? line;
            while ((line = await demo.StandardOutput.ReadLineAsync().WaitAsync(TestTime.Max))?.StartsWith("http://") == false)
                output += line + "\n";
            if (line is null) Assert.Fail(output + await errors);

            // Each table lists nodes with an incident first.
            Assert.Equal(
                ["1 at the tip", "2 at the tip", "3 standby", "1 at the tip", "2 at the tip", "3 at the tip"],
                Regex.Matches(output, @"^replica-(\d) +(at the tip|\w+)", RegexOptions.Multiline)
                    .Select(static m => $"{m.Groups[1]} {m.Groups[2]}")
                    .Chunk(3).SelectMany(static table => table.Order(StringComparer.Ordinal)));
            Assert.Equal(2, output.Split('\n').Count(static l => l == "Health checks pass on 3 of 3 replicas."));
            Assert.Equal(
                ["2998", "2999", "3000"],
                Regex.Matches(output, @"^block (\d+) 0x\w{64}\n  log: transfer of token 0x", RegexOptions.Multiline)
                    .Select(static m => m.Groups[1].Value));

            // The last columns of the chain's row are the highest, safe and finalized blocks, and the peers.
            Match heads = Regex.Match(output, @"^demo .* (\d+) +(\d+) +(\d+) +\d+ of \d", RegexOptions.Multiline);
            JsonObject status = (await Opsync.RunAsync("status", "--gateway", line, "--json")).ExpectExit(0).Json;
            Assert.All(
                ["stored", "safe", "finalized"],
                (head, i) => Assert.True((int)status["chains"]![0]![head]!["number"]! > int.Parse(heads.Groups[i + 1].Value)));
            JsonArray nodes = status["nodes"]!.AsArray();
            Assert.Equal("standby", (string?)nodes.Single(static n => (string?)n!["name"] == "replica-3")!["state"]);
            Assert.Equal(4, nodes.Count(static n => (long)n!["head"]!["number"]! > 3_000));

            // The dashboard shows this range, with the banned peer among those that sent blocks.
            JsonNode range = Assert.Single(await ListAsync("ranges", line))!;
            JsonNode banned = Assert.Single(await ListAsync("peers", line), static p => (string?)p!["state"] == "banned")!;
            Assert.Equal(("complete", 2_000), ((string?)range["state"], (int)range["stored"]!));
            Assert.Contains((string?)banned["peerId"], range["shares"]!.AsArray().Select(static s => (string?)s!["peerId"]));

            // Both commands follow the chain until the program that reads their output exits.
            const string blocks = """grep -m 1010 '^{"type":"block"'""";
            string streamed = await RunShellAsync($"{await curl.Task.WaitAsync(TestTime.Max)} --noproxy '*' -s | {blocks}");
            Assert.Equal(
                Enumerable.Range(1, 1_010),
                streamed.TrimEnd().Split('\n').Select(static record => (int)JsonNode.Parse(record)!["block"]!["number"]!));
            Assert.All(streamed.TrimEnd().Split('\n'), static r => Assert.Single(JsonNode.Parse(r)!["logs"]!.AsArray()));
            string stream =
                $"'{string.Join("' '", Opsync.Command)}' stream --gateway {line} --from 1 --format header --include logs";
            Assert.Equal(streamed, await RunShellAsync($"set -o pipefail; {stream} | {blocks}"));
            Opsync.Result typo = await Opsync.RunAsync("stream", "--gateway", line, "--chain", "dmeo", "--from", "1");
            Assert.Contains("'opsync status' lists the chains", typo.ExpectExit(2).Error, StringComparison.Ordinal);

            await Opsync.SignalAsync(demo, PosixSignal.SIGTERM);

            // Child processes inherit stderr, so it closes only after all of them have exited.
            Assert.Contains("The lying peer was caught", await errors.WaitAsync(TestTime.Max), StringComparison.Ordinal);
            await demo.WaitForExitAsync().WaitAsync(TestTime.Max);
            Assert.Equal(0, demo.ExitCode);
        }
        finally
        {
            demo.Kill(entireProcessTree: true);
        }
    }

    [Theory]
    [InlineData("--json")]
    [InlineData("--tour")]
    public async Task Demo_rejects_keep_running_combined_with_json_or_tour(string mode) => Assert.Contains(
        "--keep-running cannot be combined", (await Opsync.RunAsync("demo", "--keep-running", mode)).ExpectExit(2).Error,
        StringComparison.Ordinal);

    [Full(Part.Program)]
    [Theory]
    [InlineData("small", 400, 4)]
    [InlineData("huge", 20, 1)]
    public async Task Demo_syncs_and_verifies_all_blocks_and_gives_a_malicious_peer_no_credit(
        string profile, int blocks, int peers)
    {
        JsonObject json = (await Opsync.RunApartAsync(
            "demo", "--profile", profile, "--blocks", $"{blocks}", "--peers", $"{peers}", "--json")).ExpectExit(0).Json;

        Assert.True((bool)json["ok"]!);
        Assert.Equal(blocks, (long)json["verified"]!);
        Assert.Equal("complete", (string?)json["sync"]!["result"]);
        Assert.True((long)json["nextPeerQuarantined"]! > 0);   // a block may arrive twice
        JsonArray roles = json["roles"]!.AsArray();
        Assert.Equal(peers, roles.Count);
        for (int i = 0; i < peers; i++)
        {
            JsonNode peer = json["sync"]!["peers"]![i]!;
            if ((string?)roles[i] == "lying")
            {
                // Its responses for heights that other peers already served are not verified, and none of them raises its score.
                Assert.Equal(0, (long)peer["ok"]!);
                Assert.True((double)peer["score"]! <= 0);
                continue;
            }

            Assert.Equal(0, (long)peer["rejected"]! + (long)peer["malformed"]!);
        }
    }

    private static async Task<JsonArray> ListAsync(string command, string gateway) =>
        (await Opsync.RunAsync(command, "--gateway", gateway, "--json")).ExpectExit(0).Json["items"]!.AsArray();

    /// <summary>Returns all of stderr, and reports the <c>curl</c> command in it as soon as that is printed.</summary>
    private static async Task<string> ReadErrorsAsync(Process demo, TaskCompletionSource<string> curl)
    {
        string errors = "";
        while (await demo.StandardError.ReadLineAsync() is { } line)
        {
            if (line.StartsWith("curl ", StringComparison.Ordinal)) curl.TrySetResult(line);
            errors += line + "\n";
        }

        return errors;
    }

    private static async Task<string> RunShellAsync(string command)
    {
        using Process shell = Process.Start(new ProcessStartInfo("bash", ["-c", command]) { RedirectStandardOutput = true })!;
        try
        {
            string output = await shell.StandardOutput.ReadToEndAsync().WaitAsync(TestTime.Max);
            await shell.WaitForExitAsync().WaitAsync(TestTime.Max);
            Assert.True(shell.ExitCode == 0, $"{command} exited with {shell.ExitCode}.");
            return output;
        }
        finally
        {
            shell.Kill(entireProcessTree: true);
        }
    }
}
