using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using OpSync.Contracts;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Endpoints;
using OpSync.Gateway.Views;
using OpSync.GrainSimulationKit.Hosting;
using OpSync.Modules.Fleet.Nodes;
using OpSync.Modules.Fleet.Pair;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Fleet;

/// <summary>Commands in an HA pair, observe mode on one of its instances, and the confirmation of pauses.</summary>
public sealed class PairControlTests
{
    private static readonly NodeSetup Setup = new() { ChainId = Scenario.ChainId, Kind = NodeKind.Engine, Url = "http://node/" };

    private readonly PairLine _there = new(), _back = new();
    private readonly GrainWorld _one, _other;

    public PairControlTests()
    {
        _back.To = _one = new GrainWorld(Plan with { Pair = _there });
        _there.To = _other = new GrainWorld(Plan with { Pair = _back }, beside: _one);
        _one.Wait(_one.Grains.GetPair().ExchangeStatus("", []));
        _other.Wait(_other.Grains.GetPair().ExchangeStatus("", []));
    }

    private PairView View => _one.Silo.Get<NodeServices>().PairView;

    [Theory]
    [InlineData(null, false)]
    [InlineData(null, true)]
    [InlineData(NodeSetup.SoleDriver, false)]
    [InlineData(NodeSetup.SoleDriver, true)]
    public void Observe_mode_of_one_instance_is_not_replicated_and_ends_with_the_setting(string? driver, bool isAddedMeanwhile)
    {
        if (isAddedMeanwhile) SetObserving(true);
        _one.Command(c => c.PutAsync("a", _ => Setup.WithDriver(driver)));
        _one.Pass(10);
        SetObserving(true);
        AssertDrivers(driver, NodeSetup.Observe);

        // The override survives a new activation, and an edit of another setting does not turn it into a decision.
        _other.Deactivate(_other.Grains.GetNode("a"));
        _other.Command(c => c.PutAsync("a", static s => s! with { Head = "safe" }));
        AssertDrivers(driver, NodeSetup.Observe);
        Assert.Equal("safe", _one.Node("a")!.KeptAt);

        SetObserving(false);
        AssertDrivers(driver, driver);
    }

    [Fact]
    public void Node_that_a_command_adds_to_an_observing_instance_stays_observed()
    {
        SetObserving(true);
        for (int repetition = 0; repetition < 2; repetition++)
            _other.Command(c => c.PutAsync("a", _ => Setup));
        AssertDrivers(NodeSetup.Observe, NodeSetup.Observe);

        SetObserving(false);
        AssertDrivers(NodeSetup.Observe, NodeSetup.Observe);
    }

    [Theory]
    [InlineData(null, null)]
    [InlineData(null, "New disk.")]
    [InlineData(600, null)]
    [InlineData(600, "New disk.")]
    public void Pause_command_returns_confirmed_in_a_healthy_pair(int? seconds, string? reason)
    {
        _one.AddNode("a");
        _one.Pass(10);
        ServiceCollection services = new();
        services.AddNodeViews();
        services.AddSingleton(typeof(ILogger<>), typeof(NullLogger<>));
        services.AddSingleton<TimeProvider>(_one.Time);
        services.AddSingleton(_one.Grains);
        using ServiceProvider provider = services.BuildServiceProvider();
        IResult? response = null;

        new SimBackground(_one.Silo).Start(async () => response = await NodeEndpoints.PauseAsync(
            "a", seconds, reason, _one.Grains, _one.Time, provider.GetRequiredService<GrainReportReader>()));
        for (int second = 0; second < 10; second++) PassAndPoll(1);

        Assert.True(Assert.IsType<IValueHttpResult<NodeReport>>(response, exactMatch: false).Value!.IsPauseConfirmed);
    }

    [Fact]
    public void Pause_is_confirmed_for_a_stopped_instance_only_if_it_had_the_pause_before_its_stop()
    {
        _one.AddNode("a");
        _one.AddNode("b");
        _one.Decide(PairCommandKind.Pause, "a");
        PassAndPoll(10);

        _there.IsCut = _back.IsCut = true;
        View.OnOtherStopping();
        _one.Pass(1);
        _one.Decide(PairCommandKind.Pause, "b");
        _one.Pass(10);

        Assert.Equal((true, false), (_one.Node("a")!.IsPauseConfirmed, _one.Node("b")!.IsPauseConfirmed));
    }

    [Fact]
    public void Pause_is_unconfirmed_while_the_other_instance_may_still_apply_an_earlier_resume()
    {
        _one.AddNode("a");
        _one.Decide(PairCommandKind.Pause, "a");
        PassAndPoll(10);

        _other.Disk.Unwritable.Add("pair");
        _other.Disk.Unwritable.Add("node");
        _one.Decide(PairCommandKind.Resume, "a");
        PassAndPoll(3);
        _one.Decide(PairCommandKind.Pause, "a");
        PassAndPoll(3);
        Assert.True(_other.IsPaused("a"));
        Assert.False(_one.Node("a")!.IsPauseConfirmed);

        _other.Disk.Unwritable.Clear();
        PassAndPoll(10);
        Assert.True(_one.Node("a")!.IsPauseConfirmed);
    }

    [Fact]
    public void Decision_is_sent_without_waiting_for_the_periodic_message()
    {
        AddSharedNodes("a");
        foreach (PairCommandKind kind in (PairCommandKind[])[PairCommandKind.Pause, PairCommandKind.Resume])
        {
            _one.Decide(kind, "a");
            _one.RunOn(TimeSpan.FromMilliseconds(400));
            Assert.Equal(kind == PairCommandKind.Pause, _other.IsPaused("a"));
        }
    }

    [Theory]
    [InlineData("pair", false)]
    [InlineData("node", true)]
    public void Failed_command_takes_effect_later_only_if_its_decision_was_stored(string unwritable, bool isStored)
    {
        AddSharedNodes("a");
        _one.Disk.Unwritable.Add(unwritable);
        Assert.ThrowsAny<Exception>(() => _one.Decide(PairCommandKind.Pause, "a"));
        if (isStored) _one.Deactivate(_one.Grains.GetPair());
        _one.Pass(10);
        Assert.False(_one.IsPaused("a"));
        Assert.Null(_other.Wait(_other.Grains.GetPair().ExchangeStatus("", []))!.Problem);

        _one.Disk.Unwritable.Clear();
        AssertPaused("a", isStored);
    }

    [Theory]
    [InlineData("on", PairCommandKind.Pause)]
    [InlineData("paused ", PairCommandKind.Resume)]
    [InlineData("paused ", PairCommandKind.ResumeIfHalted)]
    public void Command_replaces_a_received_decision_that_is_still_pending(string received, PairCommandKind kind)
    {
        AddSharedNodes("a");
        PairEntry entry = new() { Key = "pause/a", Value = received, Own = 1, Others = 0 };
        PairSyncMessage message = new() { Run = "1", Decisions = [entry] };
        _one.Disk.Unwritable.Add("pair");
        Assert.ThrowsAny<Exception>(() => _one.Wait(_one.Grains.GetPair().Exchange(message)));
        _one.Disk.Unwritable.Clear();

        _one.Decide(kind, "a");
        _one.Wait(_one.Grains.GetPair().Exchange(message));

        AssertPaused("a", kind == PairCommandKind.Pause);
    }

    [Fact]
    public void Unavailable_node_blocks_no_command_for_another_node()
    {
        AddSharedNodes("a", "b");
        _one.Silo.SetDown(SimSilo.IdOf(_one.Grains.GetNode("a")), isDown: true);
        _other.Decide(PairCommandKind.Pause, "a");
        _one.Pass(3);

        _one.Decide(PairCommandKind.Pause, "b");
        AssertPaused("b", true);
        _other.Decide(PairCommandKind.Resume, "b");
        AssertPaused("b", false);

        _one.Silo.SetDown(SimSilo.IdOf(_one.Grains.GetNode("a")), isDown: false);
        AssertPaused("a", true);
    }

    [Fact]
    public void Indefinite_pause_keeps_the_previous_reason_and_is_not_shortened()
    {
        AddSharedNodes("a");
        _one.Decide(PairCommandKind.Pause, "a", seconds: 5, "New disk.");
        _one.Decide(PairCommandKind.Pause, "a");
        _one.Decide(PairCommandKind.Pause, "a", seconds: 1, "Upgrade.");

        AssertPaused("a", true);
        Assert.EndsWith("New disk.", _other.Node("a")!.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Concurrent_edits_of_different_settings_both_replicate()
    {
        AddSharedNodes("a");
        _one.Command(static c => Task.WhenAll(
            c.PutAsync("a", static s => s! with { Head = "safe" }), c.PutAsync("a", static s => s!.AsReadOnly())));

        AssertDrivers(NodeSetup.Observe, NodeSetup.Observe);
        Assert.Equal("safe", _other.Node("a")!.KeptAt);
    }

    [Fact]
    public void Activation_records_state_that_has_no_decision()
    {
        _one.AddNode("a");
        _one.Wait(_one.Grains.GetNode("a").Pause(true));
        _one.Wait(_one.FleetGrain.SetDrained("a", true));

        AssertPaused("a", true);
        Assert.True(_other.Wait(_other.FleetGrain.GetReport()).IsDrained("a"));
    }

    [Fact]
    public void Resume_of_a_node_that_is_not_paused_restarts_no_driver()
    {
        AddSharedNodes("a");
        NodeReport one = _one.Node("a")!;
        NodeReport other = _other.Node("a")!;

        _one.Wait(_one.Grains.GetNode("a").Pause(false));   // as without a pair
        _one.Decide(PairCommandKind.Resume, "a");
        _one.Pass(10);

        Assert.Equal(one.SettingsRevision, _one.Node("a")!.SettingsRevision);
        Assert.Equal(other.SettingsRevision, _other.Node("a")!.SettingsRevision);
    }

    [Theory]
    [InlineData("drain:a", "drained", "drained")]
    [InlineData("drain:a", "", "undrained")]
    [InlineData("pause/a", "on", "resumed")]
    [InlineData("all", "paused Upgrade.", "paused")]
    [InlineData("node/a", "", "removed")]
    [InlineData("later:a", "", "ignored")]
    public void Audit_log_names_the_action_of_a_received_decision(string key, string value, string action)
    {
        PairEntry entry = new() { Key = key, Value = value, Own = 1, Others = 0 };
        Assert.Equal($"{key}={action}", FleetEndpoints.Describe(entry));
    }

    private void AddSharedNodes(params string[] names)
    {
        foreach (string name in names) _one.Command(c => c.PutAsync(name, static _ => Setup));
        _one.Pass(10);
    }

    private void AssertPaused(string name, bool? isPaused)
    {
        _one.Pass(10);
        Assert.Equal((isPaused, isPaused), (_one.IsPaused(name), _other.IsPaused(name)));
    }

    private void PassAndPoll(int seconds)
    {
        _one.Pass(seconds);
        long requestedAt = _one.Time.GetTimestamp();
        View.OnPolled([.. _other.Wait(_other.Grains.GetNodeRegistry().List()).Select(name => _other.Node(name)!)], requestedAt);
    }

    private void SetObserving(bool isOn) =>
        ((ReloadableOptions<ObserveOptions>)_other.Silo.Get<IOptionsMonitor<ObserveOptions>>()).Publish(new ObserveOptions(isOn));

    private void AssertDrivers(string? one, string? other)
    {
        _one.Pass(20);
        Assert.Equal((one, other), (_one.Node("a")!.Driver, _other.Node("a")!.Driver));
    }
}
