using System.Buffers;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Nodes;

/// <summary>
/// Caches the most recent blocks of all chains and their serialized payload calls. Each call is serialized once for all nodes of
/// the silo.
/// </summary>
internal sealed class RecentPayloadCache
{
    /// <summary>Cache size, measured in stored block bytes. A serialized call is 2 to 3 times as large.</summary>
    private const int BytesMax = 8 << 20;

    private readonly Lock _lock = new();
    private readonly Dictionary<Hash32, CachedPayload> _blocks = [];
    private readonly Queue<StoredBlock> _order = new();
    private int _bytes;

    /// <summary>Raised for each block signed by the sequencer. The block may not be stored yet.</summary>
    public event Action<CachedPayload>? Received;

    /// <summary>Handles a newly received signed block.</summary>
    public void OnSignedBlock(ChainSpec chain, StoredBlock block) => Received?.Invoke(Add(chain, block));

    /// <summary>Returns the serialized payload call for a block, if the block is cached.</summary>
    public ReadOnlyMemory<byte>? FindCall(Hash32 block, PayloadForm format)
    {
        CachedPayload? found;
        lock (_lock) found = _blocks.GetValueOrDefault(block);
        return found?.WriteCall(format);
    }

    /// <summary>Returns a block and its ancestors in ascending order if all of them are cached; otherwise null.</summary>
    /// <param name="last">Hash of the highest block.</param>
    /// <param name="count">Number of blocks.</param>
    public StoredBlock[]? FindBranch(Hash32 last, int count)
    {
        StoredBlock[] blocks = new StoredBlock[count];
        lock (_lock)
        {
            for (int i = count - 1; i >= 0; i--)
            {
                if (!_blocks.TryGetValue(last, out CachedPayload? found)) return null;
                blocks[i] = found.Block;
                last = found.Block.ParentHash;
            }
        }

        return blocks;
    }

    /// <summary>Clears the cache, because it may hold a block that was corrupt in the store.</summary>
    public void Clear()
    {
        lock (_lock)
        {
            _blocks.Clear();
            _order.Clear();
            _bytes = 0;
        }
    }

    /// <summary>Caches a block, unless it is cached already.</summary>
    public CachedPayload Add(ChainSpec chain, StoredBlock block)
    {
        lock (_lock)
        {
            if (_blocks.TryGetValue(block.Hash, out CachedPayload? known)) return known;
            _order.Enqueue(block);
            for (_bytes += block.Wire.Length; _bytes > BytesMax && _order.Count > 1;)
            {
                StoredBlock oldest = _order.Dequeue();
                _blocks.Remove(oldest.Hash);
                _bytes -= oldest.Wire.Length;
            }

            return _blocks[block.Hash] = new CachedPayload(chain, block);
        }
    }
}

/// <summary>A cached block and its serialized payload calls.</summary>
internal sealed class CachedPayload(ChainSpec chain, StoredBlock block)
{
    private readonly Lock _lock = new();
    private readonly byte[]?[] _calls = new byte[Enum.GetValues<PayloadForm>().Length][];

    public StoredBlock Block => block;

    /// <summary>Returns the call in the given format. The first caller serializes it while the others wait.</summary>
    /// <exception cref="InvalidDataException">The stored block is corrupt.</exception>
    public ReadOnlyMemory<byte> WriteCall(PayloadForm format)
    {
        lock (_lock)
        {
            if (_calls[(int)format] is { } written) return written;
            ArrayBufferWriter<byte> call = new(4 * block.Wire.Length);
            PayloadCall.Write(call, chain, block, format);
            return _calls[(int)format] = call.WrittenSpan.ToArray();
        }
    }
}
