using OpSync.Silo.Hosting;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Hosting;

/// <summary>Effects of wall-clock changes on grains.</summary>
public sealed class ClockTests
{
    [Fact]
    public async Task Grains_are_activated_after_a_clock_that_was_ahead_is_corrected()
    {
        ShiftedTime time = new(PatientTime.ForAllWaits);
        time.SkipWall(TimeSpan.FromHours(1));
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions { Time = time });
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        time.SkipWall(TimeSpan.FromHours(-1));

        Assert.Empty(await world.Service<SiloHealth>().CheckAliveAsync());
        await world.EndAsync(await world.PostAsync(1, 20));
        await world.AssertHoldsAsync(1, 20);
    }
}
