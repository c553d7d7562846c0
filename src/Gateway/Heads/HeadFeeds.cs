using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Gateway.Live;
using OpSync.Gateway.Rpc;

namespace OpSync.Gateway.Heads;

/// <summary>The chains whose new heads anybody subscribes to.</summary>
internal sealed class HeadFeeds(
    IGrainFactory grains, BlockResolver blocks, TimeProvider time, IHostApplicationLifetime lifetime, ILogger<HeadFeeds> log)
    : Feeds<HeadFeed>(lifetime, log)
{
    /// <summary>Follows a chain; the caller gives it back with <see cref="Feed.Leave"/>, also if it cannot be followed.</summary>
    public async Task<HeadFeed> EnterAsync(GatewayChain chain)
    {
        HeadFeed feed = Enter(new LiveSubject(chain.ChainId, null), () => new HeadFeed(chain, grains, blocks, time, Logger));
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
