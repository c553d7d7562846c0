using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Text;
using System.Text.Json;

namespace OpSync.Bench.Processes.Scale;

/// <summary>Reads logs and receipts from a gateway, and throws an <see cref="IOException"/> if any are missing.</summary>
internal sealed class IndexerClient(GatewayClient gateway)
{
    /// <summary>The most logs that <c>eth_getLogs</c> returns from several blocks.</summary>
    private const int LogsPerCallMax = 10_000;

    /// <summary>Returns false for a release that rejects or ignores <c>include=logs</c>.</summary>
    public async Task<bool> StreamsLogsAsync(ulong stored)
    {
        using HttpResponseMessage response = await gateway.GetAsync(PathOf(new BlockRange(stored, stored), "logs"));
        if (response.StatusCode == HttpStatusCode.BadRequest) return false;
        await GatewayClient.RequireSuccessAsync(response);
        return (await response.Content.ReadAsStringAsync()).Contains("\"logs\":", StringComparison.Ordinal);
    }

    /// <param name="member">The value of <c>include</c>.</param>
    /// <param name="itemsPerBlock">The expected length of that member.</param>
    public async Task StreamAsync(BlockRange range, string member, int itemsPerBlock, string filter = "")
    {
        using CancellationTokenSource timeout = new(MeasuredProcess.PhaseTimeout);
        using HttpResponseMessage response = await gateway.GetAsync(PathOf(range, member) + filter);
        await GatewayClient.RequireSuccessAsync(response);
        Stream body = await response.Content.ReadAsStreamAsync(timeout.Token);
        ulong next = range.First;
        await foreach (JsonElement record in JsonSerializer.DeserializeAsyncEnumerable<JsonElement>(
            body, topLevelValues: true, cancellationToken: timeout.Token))
        {
            string? type = record.GetProperty("type").GetString();
            if (type == "progress") continue;
            if (type == "end" && next == range.Last + 1) return;
            bool isExpected = type == "block" && record.GetProperty("block").GetProperty("number").GetUInt64() == next
                && record.GetProperty(member).GetArrayLength() == itemsPerBlock;
            if (!isExpected) throw new IOException($"Expected block {next} with {itemsPerBlock} {member}, but got {record}.");
            next++;
        }

        throw new IOException($"The stream was cut off at block {next}.");
    }

    /// <summary>Streams until it is canceled. It parses only the first block, to leave the cores to the program.</summary>
    /// <inheritdoc cref="StreamAsync"/>
    public async Task CountAsync(
        BlockRange range, string member, int itemsPerBlock, Action onBlock, CancellationToken cancellationToken)
    {
        using HttpResponseMessage response = await gateway.GetAsync(PathOf(range, member)).WaitAsync(cancellationToken);
        await GatewayClient.RequireSuccessAsync(response);
        Stream body = await response.Content.ReadAsStreamAsync(cancellationToken);
        PipeReader lines = PipeReader.Create(body, new StreamPipeReaderOptions(bufferSize: 256 << 10));
        for (bool isFirst = true; ;)
        {
            ReadResult read = await lines.ReadAsync(cancellationToken);
            ReadOnlySequence<byte> rest = read.Buffer;
            while (rest.PositionOf((byte)'\n') is { } end)
            {
                ReadOnlySequence<byte> record = rest.Slice(0, end);
                rest = rest.Slice(record.Length + 1);
                if (new SequenceReader<byte>(record).IsNext("{\"type\":\"progress\""u8)) continue;
                bool isExpected = new SequenceReader<byte>(record).IsNext("{\"type\":\"block\""u8)
                    && (!isFirst || JsonElement.Parse(record.ToArray()).GetProperty(member).GetArrayLength() == itemsPerBlock);
                if (!isExpected) throw new IOException($"Expected {itemsPerBlock} {member}: {Encoding.UTF8.GetString(record)}");
                isFirst = false;
                onBlock();
            }

            if (read.IsCompleted) throw new IOException("The stream was cut off.");
            lines.AdvanceTo(rest.Start, rest.End);
        }
    }

    /// <summary>Reads all logs of a range with as few calls of <c>eth_getLogs</c> as its limit allows.</summary>
    public async Task GetLogsAsync(BlockRange range, int logsPerBlock)
    {
        ulong step = (ulong)(LogsPerCallMax / logsPerBlock);
        for (ulong first = range.First; first <= range.Last; first += step)
        {
            BlockRange part = new(first, Math.Min(first + step - 1, range.Last));
            using JsonDocument response =
                await gateway.CallAsync("eth_getLogs", new { fromBlock = $"0x{part.First:x}", toBlock = $"0x{part.Last:x}" });
            if (!response.RootElement.TryGetProperty("result", out JsonElement logs))
                throw new IOException($"eth_getLogs failed for blocks {part}: {response.RootElement}");
            if (logs.GetArrayLength() != (int)part.Count * logsPerBlock)
                throw new IOException($"eth_getLogs returned {logs.GetArrayLength()} logs for blocks {part}.");
        }
    }

    private static string PathOf(BlockRange range, string member) =>
        $"/v1/chains/{GatewayClient.OldChain}/stream?from={range.First}&to={range.Last}&format=header&include={member}";
}
