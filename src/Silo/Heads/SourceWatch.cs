using System.Collections.Concurrent;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Silo.Asking;
using OpSync.Silo.Chains;
using OpSync.Sync.Heads;

namespace OpSync.Silo.Heads;

/// <summary>Asks trusted sources and L1 endpoints on behalf of the head grains of this silo, so that each is asked once for the
/// whole cluster. When a grain has moved to another silo, the asking here ends by itself.</summary>
internal sealed class SourceWatch(
    JsonRpcClient client, ChainRegistry chains, SignedBlocks signed, IGrainFactory grains, SourceWatchOptions options,
    TimeProvider time,
    ILogger<SourceWatch> log)
    : IHeadWatch, IHostedService, IDisposable
{
    /// <summary>A grain that has not asked for it for so long is no longer here.</summary>
    private static readonly TimeSpan KeptFor = TimeSpan.FromSeconds(15);

    private readonly ConcurrentDictionary<ulong, Watched> _watched = new();
    private readonly CancellationTokenSource _stopping = new();

    private sealed class Watched
    {
        public long KeptAt;
        public IReadOnlyList<SourceEndpoint> Offered = [];
        public bool IsSignerInDoubt;
        public ulong? Height;
        public Task Asking = Task.CompletedTask;
        public string? SignerProblem;
    }

    /// <summary>A source that is asked, and what became of it.</summary>
    private sealed record Asked(SourcePoll Poll)
    {
        public Task Answer { get; set; } = Task.CompletedTask;

        public string? Problem { get; set; } = "";   // nothing was said yet

        /// <summary>Whether it was said what it is.</summary>
        public bool IsKnown { get; set; }
    }

    public (ChainSpec Spec, ChainFollowing Following)? Find(ulong chainId) =>
        chains.Chains.FirstOrDefault(c => c.Spec.ChainId == chainId) is { } chain ? (chain.Spec, chain.Following) : null;

    public void Keep(
        ulong chainId, IReadOnlyList<SourceEndpoint> offered, bool isSignerInDoubt = false, ulong? height = null)
    {
        if (Find(chainId) is not { } chain) return;
        Watched watched = _watched.GetOrAdd(chainId, static _ => new Watched());
        lock (watched)
        {
            (watched.Offered, watched.IsSignerInDoubt, watched.Height) = (offered, isSignerInDoubt, height);
            watched.KeptAt = time.GetTimestamp();
            bool isAny = chain.Following.Source is not null || offered.Count > 0
                || chain.Following is { L1: not null, SystemConfig: not null };
            if (isAny && watched.Asking.IsCompleted && !_stopping.IsCancellationRequested)
                watched.Asking = Task.Run(() => AskAsync(chain.Spec, chain.Following, watched));
        }
    }

    public Task<BlockId?> FindSignedAsync(ulong chainId, ulong number, CancellationToken cancellationToken) =>
        Find(chainId) is { } chain ? signed.FindAsync(chain.Spec, number, cancellationToken) : Task.FromResult<BlockId?>(null);

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(_watched.Values.Select(w => w.Asking)).WaitAsync(cancellationToken).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing);
    }

    public void Dispose() => _stopping.Dispose();

    private async Task AskAsync(ChainSpec chain, ChainFollowing following, Watched watched)
    {
        ulong chainId = chain.ChainId;
        Dictionary<string, Asked> sources = [];
        long signerAt = long.MinValue;
        while (!_stopping.IsCancellationRequested && time.GetElapsedTime(watched.KeptAt) < KeptFor)
        {
            try
            {
                following = Find(chainId)?.Following ?? following;   // the configuration may have changed
                if (following is { L1: { } l1, SystemConfig: { } contract } && IsSignerDue(signerAt, watched))
                {
                    signerAt = time.GetTimestamp();
                    await AskSignerAsync(chainId, l1, contract, watched).ConfigureAwait(false);
                }

                // All are asked at the same time, and nobody waits for one that is slow.
                IReadOnlyList<SourceEndpoint> endpoints = following.Sources.Count > 0 ? following.Sources : watched.Offered;
                foreach (string gone in sources.Keys.Except(endpoints.Select(static e => e.Key)).ToArray()) sources.Remove(gone);
                ulong? height = watched.Height;
                foreach (SourceEndpoint endpoint in endpoints)
                {
                    if (!sources.TryGetValue(endpoint.Key, out Asked? source)
                        || !source.Poll.Endpoint.Headers.SequenceEqual(endpoint.Headers))   // its key was replaced
                        sources[endpoint.Key] = source = new Asked(new SourcePoll(client, endpoint, chain, time, following.L1));
                    if (source.Answer.IsCompleted) source.Answer = AskSourceAsync(chainId, source, height);
                }
            }
            catch (Exception e) when (!_stopping.IsCancellationRequested)
            {
                Log.DeliveryFailed(log, nameof(IHeadGrain), 1, e);
            }

            await Task.Delay(options.SourcePeriod, time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await Task.WhenAll(sources.Values.Select(static s => s.Answer)).ConfigureAwait(false);
    }

    private bool IsSignerDue(long last, Watched watched) =>
        last == long.MinValue
            || time.GetElapsedTime(last) >= (watched.SignerProblem is not null ? options.SignerRetry
                : watched.IsSignerInDoubt ? options.SignerDoubtPeriod : options.SignerPeriod);

    private async Task AskSourceAsync(ulong chainId, Asked source, ulong? height)
    {
        try
        {
            (SourceNews news, CallProblem? problem) = await source.Poll.AskAsync(height, _stopping.Token).ConfigureAwait(false);
            string name = NameOf(source.Poll.Endpoint.Url);

            // Said once when it changes, not each time.
            if (problem is not null && source.Problem is null or "") Log.SourceFailed(log, name, chainId, problem.ForLog());
            if (problem is null && source.Problem is not null)
                Log.SourceAnswers(log, name, chainId, news.Safe?.Id.Number, news.Finalized?.Id.Number);
            if (problem is null && !source.IsKnown && Networks.HasInterop(chainId, time.GetUtcNow()))
            {
                if (news.Kind is not SourceKind.Supernode) Log.NoSupernode(log, name, chainId);
                source.IsKnown = true;
            }

            source.Problem = problem?.Text;
            await grains.GetHeads(chainId).SourceTold(news).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            if (!_stopping.IsCancellationRequested) Log.DeliveryFailed(log, nameof(IHeadGrain), 1, e);
        }
    }

    private async Task AskSignerAsync(ulong chainId, Uri l1, Address contract, Watched watched)
    {
        (SignerNews news, CallProblem? problem) = await SignerPoll.AskAsync(
            client, l1, contract, _stopping.Token).ConfigureAwait(false);
        if (problem is not null && watched.SignerProblem is null) Log.SignerNotRead(log, NameOf(l1), chainId, problem.ForLog());
        watched.SignerProblem = problem?.Text;
        await grains.GetHeads(chainId).SignerRead(news).ConfigureAwait(false);
    }

    private static string NameOf(Uri url) => url.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);
}
