using System.Net;
using OpSync.Modules.Fleet.Discovery;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Fleet.Discovery;

public sealed class PodAddressTrackerTests
{
    private readonly PodAddressTracker _tracker = new();

    /// <param name="lookups">The last digit of the pod's address in each lookup; a dash if it has none.</param>
    [Theory]
    [InlineData("1212121", "1222222")]
    [InlineData("1-21", "1-22")]
    [InlineData("123", "123")]
    [InlineData("212222", "211122")]   // the first response was the current one
    public void Pod_returns_to_its_previous_address_only_if_lookups_keep_returning_it(string lookups, string expected)
    {
        string actual = string.Concat(lookups.Select((host, i) => Correct(3 * i, host == '-' ? "" : $"{host}").PadLeft(1, '-')));

        Assert.Equal(expected, actual);
    }

    [Fact]
    public void Pod_returns_to_its_previous_address_at_once_if_another_pod_has_its_newer_one()
    {
        Correct(0, "13");
        Correct(3, "23");

        Assert.Equal("12", Correct(6, "12"));
    }

    /// <param name="hosts">The last digit of each pod's address.</param>
    private string Correct(int seconds, string hosts)
    {
        Dictionary<string, IPAddress> resolved =
            hosts.Index().ToDictionary(static h => $"pod-{h.Index}", static h => IPAddress.Parse($"10.0.0.{h.Item}"));
        Dictionary<string, IPAddress> corrected = _tracker.Correct(resolved, TimeSpan.FromSeconds(seconds));
        return string.Concat(resolved.Keys.Select(name => corrected[name].GetAddressBytes()[^1]));
    }
}
