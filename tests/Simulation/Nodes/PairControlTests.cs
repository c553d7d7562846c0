using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using OpSync.Contracts;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Endpoints;
using OpSync.Gateway.Views;
using OpSync.Grains.Nodes;
using OpSync.GrainSimulationKit.Hosting;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Nodes;

/// <summary>Observe mode on one instance of an HA pair, and the confirmation of pauses.</summary>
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
        _one.Wait(new NodeCatalog(_one.Grains).PutAsync("a", NodeOrigin.Command, Setup.WithDriver(driver)));
        _one.Pass(10);
        SetObserving(true);
        AssertDrivers(driver, NodeSetup.Observe);

        // The override survives a new activation, and an edit of another setting does not turn it into a decision.
        _other.Deactivate(_other.Grains.GetNode("a"));
        _other.Wait(new NodeCatalog(_other.Grains).PutAsync("a", NodeOrigin.Command, static s => s! with { Head = "safe" }));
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
            _other.Wait(new NodeCatalog(_other.Grains).PutAsync("a", NodeOrigin.Command, Setup));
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
        _one.Pause("a", true);
        PassAndPoll(10);

        _there.IsCut = _back.IsCut = true;
        View.OnOtherStopping();
        _one.Pass(1);
        _one.Pause("b", true);
        _one.Pass(10);

        Assert.Equal((true, false), (_one.Node("a")!.IsPauseConfirmed, _one.Node("b")!.IsPauseConfirmed));
    }

    [Fact]
    public void Pause_is_unconfirmed_while_the_other_instance_may_still_apply_an_earlier_resume()
    {
        _one.AddNode("a");
        _one.Pause("a", true);
        PassAndPoll(10);

        _other.Disk.Unwritable.Add("pair");
        _other.Disk.Unwritable.Add("node");
        _one.Pause("a", false);
        PassAndPoll(3);
        _one.Pause("a", true);
        PassAndPoll(3);
        Assert.True(_other.IsPaused("a"));
        Assert.False(_one.Node("a")!.IsPauseConfirmed);

        _other.Disk.Unwritable.Clear();
        PassAndPoll(10);
        Assert.True(_one.Node("a")!.IsPauseConfirmed);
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
