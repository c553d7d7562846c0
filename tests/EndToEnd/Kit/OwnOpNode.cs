using OpSync.Codec.OpStack;
using OpSync.TestKit;

namespace OpSync.EndToEnd.Kit;

/// <summary>Simulates a client's own op-node, which submits each sequencer block as soon as it is due.</summary>
internal sealed class OwnOpNode : IAsyncDisposable
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(50);

    private readonly SampleSource _chain;
    private readonly ScriptedEngine _client;
    private readonly CancellationTokenSource _end = new();
    private readonly Task _driving;

    /// <param name="chain">The source of the blocks.</param>
    public OwnOpNode(SampleSource chain, ScriptedEngine client)
    {
        (_chain, _client) = (chain, client);
        _driving = Task.Run(DriveAsync);
    }

    /// <summary>False while it is down.</summary>
    public bool IsUp { get; set; } = true;

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _driving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _end.Dispose();
    }

    private async Task DriveAsync()
    {
        using PeriodicTimer timer = new(Period);
        while (await timer.WaitForNextTickAsync(_end.Token))
        {
            for (ulong n = _client.Head + 1, newest = _chain.Newest; IsUp && n <= newest; n++)
            {
                L2BlockRef block = _chain.At(n);
                _client.Do(client =>
                {
                    client.NewPayload(block.Id, block.ParentHash);
                    client.Choose(block.Id, null, null);
                });
            }

            // A restarted op-node derives again from the finalized block. That reveals it even if OpSync is always faster.
            if (IsUp) _client.Do(static client => client.Choose(client.Head, client.Finalized, null));
        }
    }
}
