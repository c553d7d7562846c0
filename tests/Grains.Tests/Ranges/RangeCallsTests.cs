using Microsoft.Extensions.Logging.Testing;
using OpSync.Codec.Primitives;
using OpSync.Grains.Ranges;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Ranges;

/// <summary>What a range logs while its calls fail.</summary>
public sealed class RangeCallsTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(6);

    private readonly FakeTime _time = new();
    private readonly FakeLogger _log = new();

    [Fact]
    public async Task Failed_calls_are_logged_at_most_once_in_10_seconds()
    {
        RangeCalls calls = new(SilentGrains.Create(), Timeout, _time, _log);
        List<int> logged = [];

        for (int round = 0; round < 3; round++)
        {
            Task promoting = calls.PromoteAsync(default, [new BlockId(1, default)], TrustRank.Signed);
            _time.Advance(Timeout);
            await promoting;
            logged.Add(_log.Collector.Count);
        }

        Assert.Equal([1, 1, 2], logged);
    }
}
