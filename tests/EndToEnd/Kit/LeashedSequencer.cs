using OpSync.Codec.OpStack;
using OpSync.Demo;
using OpSync.Demo.Samples;
using OpSync.Silo.Serving;
using OpSync.Storage;
using OpSync.TestKit;

namespace OpSync.EndToEnd.Kit;

/// <summary>
/// A sequencer that produces one block per second, up to a height limit set by the test. Tests can then count blocks instead of
/// time: a busy machine slows the chain, and a client that is not driven stalls it.
/// </summary>
/// <remarks>
/// Peers reject gossip that is a minute old. If the limit has delayed the chain by <see cref="GossipAgeMax"/> and then rises, the
/// sequencer therefore catches up with the clock before it applies the limit again.
/// </remarks>
internal sealed class LeashedSequencer : IAsyncDisposable
{
    private static readonly TimeSpan GossipAgeMax = TimeSpan.FromSeconds(30);

    private readonly SampleChain _chain = new(new SampleChainOptions
    {
        Profile = SampleProfile.Small,
        GenesisTime = (ulong)TimeProvider.System.GetUtcNow().ToUnixTimeSeconds(),
        BlockMilliseconds = 1_000,
    });

    private readonly CancellationTokenSource _end = new();
    private DataDirectory _directory = null!;
    private SampleSequencer _key = null!;
    private ServeNode _node = null!;
    private Task _making = Task.CompletedTask;
    private ulong _head;

    public string Rollup { get; private init; } = "";

    public string Address => $"{_node.Addresses[0]}";

    public string Signer => $"{_key.Address}";

    /// <summary>The latest block produced.</summary>
    public ulong Head => Volatile.Read(ref _head);

    /// <summary>Returns the highest block that may currently be produced.</summary>
    public Func<ulong> Leash { get; set; } = static () => ulong.MaxValue;

    public static async Task<LeashedSequencer> StartAsync(string directory, CancellationToken cancellationToken)
    {
        LeashedSequencer made = new() { Rollup = Path.Combine(directory, "rollup.json") };
        ChainSpec chain = made._chain.Spec;
        await File.WriteAllBytesAsync(made.Rollup, RollupConfig.Write(chain), cancellationToken);
        made._directory = DataDirectory.OpenWriter(Path.Combine(directory, "sequencer"), ChainIdentity.Of(chain));
        made._key = new SampleSequencer(chain.ChainId);
        made._node = await DemoPeer.ServeAsync(
            chain, made._directory.Blocks, inBulk: true, new DemoSequencer.AcceptAllGossipHandler(chain), cancellationToken);
        foreach (PayloadVersion version in BlockTopic.Versions)
            made._node.Gossip!.Subscribe(BlockTopic.Name(chain.ChainId, version));
        made._making = Task.Run(() => made.MakeAsync(made._end.Token), cancellationToken);
        return made;
    }

    /// <summary>Waits until the given number of additional blocks has been produced.</summary>
    public Task GrowAsync(ulong blocks)
    {
        ulong wanted = Head + blocks;
        return TestTime.UntilAsync(() => Task.FromResult(Head), h => h >= wanted, h => $"The chain stands at block {h}.");
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _making.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _node.DisposeAsync();
        await _directory.DisposeAsync();
        _key.Dispose();
        _end.Dispose();
    }

    private async Task MakeAsync(CancellationToken end)
    {
        using PeriodicTimer looks = new(TimeSpan.FromMilliseconds(20));
        DateTimeOffset catchUpTo = DateTimeOffset.MinValue;
        foreach (SampleBlock block in _chain.Blocks(long.MaxValue))
        {
            ulong number = block.Facts.Number;
            DateTimeOffset due = _chain.Spec.TimeOf(number);
            while ((due > catchUpTo && number > Leash()) || due > TimeProvider.System.GetUtcNow())
                await looks.WaitForNextTickAsync(end);
            await _directory.Blocks.AppendAsync([DemoSequencer.Sign(block, _key)], end);

            DateTimeOffset now = TimeProvider.System.GetUtcNow();
            string topic = BlockTopic.Name(_chain.Spec.ChainId, block.Facts.Version);
            if (now - due > GossipAgeMax) catchUpTo = now;
            else await _node.Gossip!.PublishAsync(topic, _key.ToMessage(block), end);
            Volatile.Write(ref _head, number);
        }
    }
}
