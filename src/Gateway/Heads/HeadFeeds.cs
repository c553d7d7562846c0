using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Gateway.Following;
using OpSync.Gateway.Live;
using OpSync.Gateway.Rpc;

namespace OpSync.Gateway.Heads;

/// <summary>The head feeds of all chains that have subscribers.</summary>
internal sealed class HeadFeeds(
    ChainFollowers followers, IGrainFactory grains, BlockResolver blocks, TimeProvider time, IHostApplicationLifetime lifetime,
    ILogger<HeadFeeds> log)
    : Feeds<HeadFeed>(lifetime, log)
{
    /// <summary>Subscribes to a chain's feed. The caller must call <see cref="Feed.Leave"/>, unless this method throws.</summary>
    public async Task<HeadFeed> EnterAsync(GatewayChain chain)
    {
        HeadFeed feed = Enter(
            new LiveSubject(chain.ChainId, null),
            () => new HeadFeed(chain, followers.Of(chain.ChainId), grains, blocks, time, Logger));
        try
        {
            await feed.Ready;
            return feed;
        }
        catch
        {
            feed.Leave();
            throw;
        }
    }
}
