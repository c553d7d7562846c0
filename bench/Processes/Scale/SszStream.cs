using System.Buffers.Binary;
using System.Text.Json.Nodes;

namespace OpSync.Bench.Processes.Scale;

/// <summary>Reads the SSZ frames of either route, and checks that every block arrives in order and in full.</summary>
internal sealed class SszStream(Stream body, StreamRoute route, ulong first) : IDisposable
{
    /// <summary>Sample blocks differ from their nominal size by a few bytes.</summary>
    private const int SizeTolerance = 1_000;

    private const byte BlockKind = 0;

    private readonly byte[] _buffer = new byte[ScaleComparison.BlockBytes + SizeTolerance];
    private readonly CancellationTokenSource _timeout = new(MeasuredProcess.PhaseTimeout);

    /// <summary>Height of the next block.</summary>
    public ulong Next { get; private set; } = first;

    public long PayloadBytes { get; private set; }

    /// <summary>The nominal size of each block, at most the default.</summary>
    public int BlockBytes { get; set; } = ScaleComparison.BlockBytes;

    /// <summary>Restarts the timeout, which otherwise covers the whole stream.</summary>
    public void RenewTimeout() => _timeout.CancelAfter(MeasuredProcess.PhaseTimeout);

    /// <exception cref="IOException">The stream ended, or sent something else.</exception>
    public async Task ReadBlockAsync()
    {
        (ulong number, int length) = route == StreamRoute.Blocks ? await ReadPrefixAsync() : await ReadFramePrefixAsync();
        if (number != Next || Math.Abs(length - BlockBytes) > SizeTolerance)
            throw new IOException($"Received block {number} with {length} bytes. Expected all of block {Next}.");
        await FillAsync(length);
        PayloadBytes += length;
        Next++;
    }

    /// <exception cref="IOException">The stream did not end with success.</exception>
    public async Task ReadEndAsync()
    {
        if (route == StreamRoute.Stream && await SkipProgressAsync() is var (_, record) && $"{record?["type"]}" != "end")
            throw new IOException($"Expected the end record, but received {record?.ToJsonString() ?? "a block"}.");
        if (await body.ReadAsync(_buffer, _timeout.Token) > 0) throw new IOException($"The stream continues at block {Next}.");
    }

    public void Dispose()
    {
        body.Dispose();
        _timeout.Dispose();
    }

    private async Task<(ulong Number, int Length)> ReadPrefixAsync()
    {
        await FillAsync(sizeof(ulong) + sizeof(int));
        int length = BinaryPrimitives.ReadInt32LittleEndian(_buffer.AsSpan(sizeof(ulong)));
        return (BinaryPrimitives.ReadUInt64LittleEndian(_buffer), length);
    }

    private async Task<(ulong Number, int Length)> ReadFramePrefixAsync()
    {
        (int length, JsonNode? record) = await SkipProgressAsync();
        if (record is not null) throw new IOException($"Expected block {Next}, but received {record.ToJsonString()}.");
        await FillAsync(sizeof(ulong));
        return (BinaryPrimitives.ReadUInt64LittleEndian(_buffer), length - sizeof(ulong));
    }

    /// <summary>Returns the next frame that is not progress. For a block, the record is null and the body is unread.</summary>
    private async Task<(int Length, JsonNode? Record)> SkipProgressAsync()
    {
        while (true)
        {
            await FillAsync(1 + sizeof(int));
            int length = BinaryPrimitives.ReadInt32LittleEndian(_buffer.AsSpan(1));
            if (_buffer[0] == BlockKind) return (length, null);
            await FillAsync(length);
            JsonNode record = JsonNode.Parse(_buffer.AsSpan(0, length))!;
            if ($"{record["type"]}" != "progress") return (length, record);
        }
    }

    private ValueTask FillAsync(int length) => body.ReadExactlyAsync(_buffer.AsMemory(0, length), _timeout.Token);
}
