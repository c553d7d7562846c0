using System.Text.Json;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Cli.Sync;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Json;

namespace OpSync.Cli.Blocks;

/// <summary>The gaps between the stored blocks of a running service.</summary>
/// <param name="Gaps">The gaps, each with the hash of its highest block.</param>
internal sealed record RemoteGaps(ulong ChainId, IReadOnlyList<StoreJson.Span> Gaps)
{
    /// <summary>Number of gaps backfilled concurrently. A chain allows 256 open ranges across all callers.</summary>
    private const int BatchSize = 64;

    /// <summary>True if the requested heights have further gaps, which the service does not report.</summary>
    public bool IsPartial { get; init; }

    public static async Task<RemoteGaps> FindAsync(
        GatewayClient client, string chain, ulong? first, CancellationToken cancellationToken)
    {
        ChainDetailJson detail = await client.GetAsync<ChainDetailJson>(
            $"/v1/chains/{Uri.EscapeDataString(chain)}", cancellationToken);
        if (detail.Islands.Length == 0) Terminal.WriteError(Blocks.Gaps.EmptyStoreNote);
        bool isPartial = detail.IslandCount > detail.Islands.Length && (first ?? 0) < detail.Islands[0].First;
        if (isPartial)
        {
            Terminal.WriteError(
                $"The service reports only the highest {detail.Islands.Length} of {detail.IslandCount} contiguous runs: "
                + "gaps below them are not shown.");
            first = null;
        }

        List<StoreJson.Span> gaps = [];
        IEnumerable<BlockRange> stored = detail.Islands.Select(static i => new BlockRange(i.First, i.Last));
        foreach (BlockRange gap in OpSync.Cli.Blocks.Gaps.Between(stored, first, detail.Genesis.Number))
        {
            byte[] above = await client.SendAsync(
                HttpMethod.Get, $"/v1/chains/{detail.Chain.ChainId}/blocks/{gap.Last + 1}?format=json", null, cancellationToken);
            using JsonDocument block = JsonDocument.Parse(above);
            gaps.Add(new StoreJson.Span(
                gap.First, gap.Last, block.RootElement.GetProperty("executionPayload").GetProperty("parentHash").GetString()!));
        }

        return new RemoteGaps(detail.Chain.ChainId, gaps) { IsPartial = isPartial };
    }

    /// <summary>Requests a backfill of the gaps in batches and waits for each.</summary>
    public async Task<int> FillAsync(GatewayClient client, bool json, CancellationToken cancellationToken)
    {
        string chain = ChainId.ToString(System.Globalization.CultureInfo.InvariantCulture);
        int exitCode = ExitCode.Done;
        foreach (StoreJson.Span[] some in Gaps.Chunk(BatchSize))
        {
            List<RangeReport> ranges = [];
            foreach (StoreJson.Span gap in some)
            {
                BlockId anchor = new(gap.Last, Hash32.Parse(gap.LastHash));
                ranges.Add(await RemoteSync.PostAsync(client, chain, gap.First, gap.Last, anchor, cancellationToken));
            }

            foreach (RangeReport range in ranges)
                exitCode = Math.Max(exitCode, await RemoteSync.WatchAsync(client, range, 0, json, cancellationToken));
        }

        if (IsPartial && exitCode == ExitCode.Done)
        {
            Terminal.WriteError("Lower gaps were not backfilled. Run the same command again.");
            return ExitCode.Incomplete;
        }

        if (Gaps.Count == 0) Terminal.WriteError("Nothing is missing between the lowest and the highest stored block.");
        return exitCode;
    }
}
