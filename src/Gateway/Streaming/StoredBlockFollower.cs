using OpSync.Contracts.Heads;
using OpSync.Gateway.Payloads;

namespace OpSync.Gateway.Streaming;

/// <summary>Reads and waits for one <see cref="BlockStream"/> while that is at the end of the stored blocks.</summary>
internal sealed class StoredBlockFollower(ChainTips tips, ulong chainId)
{
    /// <summary>After this many pages without a wait, the stream is behind, and its own larger pages are cheaper.</summary>
    private const int SharedPagesMax = 4;

    private HeadsReport? _heads;
    private Task _expired = Task.CompletedTask;
    private int _pages;

    /// <summary>True if the stream must read with <see cref="ReadAsync"/>.</summary>
    public bool IsWaiting => _heads is not null && _pages < SharedPagesMax;

    /// <summary>True if a height is at most two above the contiguous head, whose report may lag the store by one.</summary>
    public bool IsNextBlock(ulong number) => IsWaiting && _heads!.Stored is { } head && number - head.Number is 1 or 2;

    public Task<ServedPage> ReadAsync(ulong first, ulong last)
    {
        ChainTips.SharedRead read = tips.Read(chainId, _heads!.Sequence, first, descendant: null);
        _expired = read.Expired;
        _pages++;
        return read.TakeAsync(last);
    }

    /// <summary>Waits until the next read may differ. The first call only fetches the heads.</summary>
    public async Task<HeadsReport> WaitAsync()
    {
        HeadWatch watch = tips.HeadsOf(chainId);
        if (IsWaiting)
        {
            Task<HeadsReport> change = watch.WaitAsync(_heads!);
            await Task.WhenAny(change, _expired);
            if (change.IsCompleted) _heads = await change;
        }
        else
        {
            _heads = await watch.RefreshAsync();
        }

        _pages = 0;
        return _heads!;
    }

    /// <summary>Returns to the stream's own reads, because a shared result may be from before a reorg.</summary>
    public void Reset() => _heads = null;
}
