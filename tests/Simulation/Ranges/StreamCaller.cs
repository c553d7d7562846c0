using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Gateway.Following;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Streaming.Receipts;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Views;

namespace OpSync.Simulation.Ranges;

/// <summary>A caller that reads a stream as the manual describes, and checks each step against G15, G16 and G1.</summary>
internal sealed class StreamCaller(StreamWorld world, string name, ChainStreamQuery query)
{
    private readonly List<BlockId> _blocks = query.Parent is { } parent ? [new BlockId(query.From - 1, parent)] : [];
    private ChunkFetcher? _connection;
    private int _connections;
    private bool _hasParent;
    private ulong _lowestSent;   // on this connection, including its parent

    public ChainStreamQuery Query => query;

    public ulong Next { get; private set; } = query.From;

    public bool IsConnected => _connection is not null;

    public bool HasEnded { get; private set; }

    /// <summary>The problem with which the stream has ended, if the caller cannot handle it.</summary>
    public StreamStep.Fail? Failure { get; private set; }

    public string? Violation { get; private set; }

    /// <summary>The reason of the latest wait.</summary>
    public string WaitsFor { get; private set; } = "";

    /// <summary>The values of the latest heads record.</summary>
    public StreamHeads Heads { get; private set; } = StreamHeads.None;

    /// <summary>True if the latest heads record has the values of a stream that is at its head.</summary>
    public bool HasCurrentHeads =>
        !query.Includes.HasHeads || Heads == new StreamHeads(HighestUpTo(world.Safe), HighestUpTo(world.Finalized), true);

    public int Reorgs { get; private set; }

    /// <summary>Number of blocks that were dropped because of <c>unknown-parent</c>.</summary>
    public int Dropped { get; private set; }

    /// <summary>The time that the caller needs for each block.</summary>
    public TimeSpan BlockTime { get; set; }

    public bool SendsParent { get; set; } = true;

    /// <summary>Returns the hash of the caller's own block at a height, from before it opened the stream.</summary>
    public Func<ulong, Hash32>? OwnHash { get; set; }

    /// <summary>True if every block that the caller has is canonical.</summary>
    public bool IsOnTrueChain => _blocks.TrueForAll(b => b == world.Truth.IdAt(b.Number));

    private BlockId? Last => _blocks.Count > 0 ? _blocks[^1] : null;

    private TimeProvider Time => world.World.Time;

    /// <summary>Requests the stream from the caller's position. A previous connection is lost without notice.</summary>
    public void Connect()
    {
        ChainStreamQuery resumed = query with { From = Next, Parent = SendsParent ? Last?.Hash : null };

        // Each connection has its own gateway, because all but one waiter of a shared task would continue on the thread pool.
        IGrainFactory grains = world.World.Silo.Grains;
        if (query.Includes.NeedsReceipts) grains = world.Receipts.Over(grains);
        PayloadSource payloads = new(new GrainPayloadReader(grains), new Outages(Time), Time);
        ChainFollower follower = new(query.ChainId, grains, payloads, Time);
        ChunkFetcher fetcher = new(resumed, $"{name}/{++_connections}", follower, grains, Time);
        ReceiptMemory memory = new(world.ReceiptBudget, LargeLists: new(total: 1, perCaller: 1), Caller: default);
        ReceiptFetcher? receipts =
            query.Includes.NeedsReceipts ? new ReceiptFetcher(resumed, world.Truth.Spec, memory, follower, grains, Time) : null;
        _connection = fetcher;
        _hasParent = resumed.Parent is not null;
        _lowestSent = _hasParent ? Next - 1 : Next;
        Failure = null;
        Heads = StreamHeads.None;
        _ = RenewAsync(fetcher);
        _ = ReadAsync(fetcher, new StreamCursor(resumed, fetcher, follower, payloads, grains, Time, receipts), receipts);
    }

    public void Disconnect()
    {
        _ = _connection?.CloseAsync();
        _connection = null;
    }

    /// <summary>Stops the stream as the death of its gateway does, which releases nothing.</summary>
    public void Abandon() => _connection = null;

    public override string ToString() =>
        $"{name} ({query.Head}, {query.From} to {query.To}) at {Next}: {Failure?.Detail ?? WaitsFor}"
        + (HasEnded || HasCurrentHeads ? "" : $" {Heads}");

    private async Task RenewAsync(ChunkFetcher connection)
    {
        while (_connection == connection)
        {
            await connection.RenewAsync();
            await Task.Delay(ChunkFetcher.RenewalInterval, Time);
        }
    }

    private async Task ReadAsync(ChunkFetcher connection, StreamCursor cursor, ReceiptFetcher? receipts)
    {
        try
        {
            while (_connection == connection && Violation is null)
            {
                StreamStep step = await cursor.StepAsync(PageSize.Smallest, CancellationToken.None);
                if (step is StreamStep.End) await ReadHeadsAsync(connection, cursor);
                if (_connection != connection) return;
                Apply(step);
                await ReadHeadsAsync(connection, cursor);
                if (step is StreamStep.Wait) await cursor.WaitAsync();
                if (step is StreamStep.Send send) await Task.Delay(BlockTime * send.Blocks.Length, Time);
            }
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            await Task.Delay(TimeSpan.FromSeconds(1), Time);
            if (_connection == connection) Reconnect();
        }
        catch (Exception e)
        {
            Violation = e.ToString();
        }
        finally
        {
            receipts?.Dispose();
        }
    }

    private async Task ReadHeadsAsync(ChunkFetcher connection, StreamCursor cursor)
    {
        if (!query.Includes.HasHeads || _connection != connection) return;
        StreamHeads heads = await cursor.FindHeadsAsync();
        if (_connection != connection) return;
        Heads = heads;
        CheckHead(heads.Safe, HeadTag.Safe);
        CheckHead(heads.Finalized, HeadTag.Finalized);
    }

    private void CheckHead(BlockId? head, HeadTag tag)
    {
        if (head is not { } block) return;
        Check(block == HighestUpTo(block.Number), $"the {tag} block {block} was not sent");
        Check(block == world.Truth.IdAt(block.Number) && block.Number <= world.HeightOf(tag), $"{block} is not {tag}");
    }

    /// <summary>Returns the highest block of this connection that is not above a height.</summary>
    private BlockId? HighestUpTo(ulong number) =>
        _blocks.FindLastIndex(b => b.Number <= number) is >= 0 and var index && _blocks[index].Number >= _lowestSent
            ? _blocks[index] : null;

    private void Reconnect()
    {
        Disconnect();
        Connect();
    }

    private void Apply(StreamStep step)
    {
        switch (step)
        {
            case StreamStep.Send send:
                foreach (ServedBlock block in send.Blocks) Receive(block);
                break;
            case StreamStep.Reorg reorg:
                Rewind(reorg.Ancestor);
                break;
            case StreamStep.Wait wait:
                Check(wait.Reason.Length > 0, "it waits without a reason");
                WaitsFor = wait.Reason;
                break;
            case StreamStep.End end:
                Check(end.Last.Number == query.To && Next == query.To + 1, $"it ended at {end.Last}");
                Check(end.Last == (Last ?? end.Last), $"it ended at {end.Last} instead of {Last}");
                HasEnded = true;
                Disconnect();
                break;
            case StreamStep.Fail { Code: "unknown-parent" }:
                DropLast();
                break;
            case StreamStep.Fail failure:
                bool isPruned = Next <= world.Finalized && world.Receipts.Denied.Contains(Next);
                Check(
                    failure.Code != "no-receipts" || isPruned || world.Receipts.Fault == ReceiptsFault.NoSource,
                    "it gave up on receipts that may still arrive");
                Failure = failure;
                Disconnect();
                break;
        }
    }

    private void Receive(ServedBlock payload)
    {
        BlockId block = payload.Block;
        bool isChild = block.Number == Next && payload.ParentHash == (Last?.Hash ?? payload.ParentHash);
        Check(isChild, $"{block} is not the child of {Last}");
        ulong limit = world.HeightOf(query.Head);
        Check(block.Number <= Math.Min(limit, query.To ?? limit), $"{block} is above the head or the last height");

        // The simulated chain reorgs only above its safe head.
        Check(query.Head == HeadTag.Unsafe || block == world.Truth.IdAt(block.Number), $"{block} is not canonical");
        Check(
            !query.Includes.NeedsReceipts
                || payload.Receipts.AsSpan().SequenceEqual(world.Receipts.ExpectedOf(block, query.Includes)),
            $"{block} does not have its receipts");
        _blocks.Add(block);
        Next = block.Number + 1;
    }

    private void Rewind(BlockId ancestor)
    {
        Check(query.Head != HeadTag.Finalized, $"it announced a reorg to {ancestor}");
        Check(ancestor.Number + 1 < Next, $"the reorg to {ancestor} replaces nothing");
        _blocks.RemoveAll(b => b.Number > ancestor.Number);
        Check(ancestor == (Last ?? ancestor), $"the caller does not have the common ancestor {ancestor}");
        if (Last is null) _blocks.Add(ancestor);
        Next = ancestor.Number + 1;
        _lowestSent = Math.Min(_lowestSent, _hasParent ? ancestor.Number : Next);
        Reorgs++;
    }

    private void DropLast()
    {
        Check(Last is { } last && last != world.Truth.IdAt(last.Number), $"the canonical block {Last} is an unknown parent");
        _blocks.RemoveAt(_blocks.Count - 1);
        Next--;
        if (Last is null && OwnHash is not null) _blocks.Add(new BlockId(Next - 1, OwnHash(Next - 1)));
        Dropped++;
        Reconnect();
    }

    private void Check(bool isSo, string violation)
    {
        if (!isSo) Violation ??= violation;
    }
}
