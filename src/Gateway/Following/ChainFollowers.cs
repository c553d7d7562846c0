using System.Collections.Concurrent;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Following;

/// <summary>The gateway's one <see cref="ChainFollower"/> of each chain.</summary>
internal sealed class ChainFollowers(IGrainFactory grains, PayloadSource payloads, TimeProvider time)
{
    private readonly ConcurrentDictionary<ulong, ChainFollower> _followers = [];

    public ChainFollower Of(ulong chainId) => _followers.GetOrAdd(chainId, id => new ChainFollower(id, grains, payloads, time));
}
