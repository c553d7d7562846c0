namespace OpSync.Contracts.Serving;

/// <summary>An open response of blocks on a gateway.</summary>
/// <remarks>Sent between grains and served as JSON unchanged.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.stream-report")]
public sealed record StreamReport
{
    private const string MissingReceipts = " are not available yet: ";

    /// <summary>32 hex digits. Later streams have higher IDs.</summary>
    [Id(0)] public required string Id { get; init; }

    /// <summary>Name of the caller's token; empty without one.</summary>
    [Id(1)] public required string Owner { get; init; }

    /// <summary>The chain's ID.</summary>
    [Id(2)] public required ulong ChainId { get; init; }

    /// <summary>The chain's name.</summary>
    [Id(3)] public required string Chain { get; init; }

    /// <summary>True for a download from the route /blocks, false for the route /stream.</summary>
    [Id(4)] public required bool IsDownload { get; init; }

    /// <summary>Host name of the gateway that serves it.</summary>
    [Id(5)] public required string Gateway { get; init; }

    /// <summary>When it was opened.</summary>
    [Id(6)] public required DateTimeOffset Began { get; init; }

    /// <summary>The first requested height.</summary>
    [Id(7)] public required ulong From { get; init; }

    /// <summary>The last requested height; null if there is none.</summary>
    [Id(8)] public ulong? To { get; init; }

    /// <summary>The height of the next block to send.</summary>
    [Id(9)] public required ulong Next { get; init; }

    /// <summary>Number of blocks sent.</summary>
    [Id(10)] public long Blocks { get; init; }

    /// <summary>Their size in the requested format, before compression.</summary>
    [Id(11)] public long Bytes { get; init; }

    /// <summary>Mean of the last 10 s; null if the report is stale.</summary>
    [Id(12)] public double? BlocksPerSecond { get; init; }

    /// <summary>Mean of the last 10 s; null if the report is stale.</summary>
    [Id(13)] public double? BytesPerSecond { get; init; }

    /// <summary>Human-readable reason why no block is being sent; null while blocks are sent.</summary>
    [Id(14)] public string? WaitsFor { get; init; }

    /// <summary>Null if the report is current; otherwise its age, because its gateway has stopped reporting.</summary>
    [Id(15)] public int? StaleSeconds { get; init; }

    /// <summary>Returns <see cref="WaitsFor"/> after a download of receipts has failed.</summary>
    public static string DescribeMissingReceipts(ulong block, string problem) =>
        $"The receipts of block {block}{MissingReceipts}{problem}.";

    /// <summary>Returns true if the stream is waiting, because the download of its next receipts has failed.</summary>
    public bool LacksReceipts() => WaitsFor?.Contains(MissingReceipts, StringComparison.Ordinal) == true;
}

/// <summary>Selects one page of the open streams, newest first.</summary>
/// <param name="ChainId">Null for all chains.</param>
/// <param name="Before">Only streams with a lower ID are selected; null for the first page.</param>
[GenerateSerializer, Immutable, Alias("opsync.stream-list-query")]
public sealed record StreamListQuery(
    [property: Id(0)] ulong? ChainId, [property: Id(1)] string? Before, [property: Id(2)] int CountMax)
{
    /// <summary>Returns the page.</summary>
    public StreamReport[] Select(IEnumerable<StreamReport> all) =>
    [
        .. all.Where(s => ChainId is null || s.ChainId == ChainId)
            .Where(s => Before is null || string.CompareOrdinal(s.Id, Before) < 0)
            .OrderByDescending(static s => s.Id, StringComparer.Ordinal).Take(CountMax),
    ];
}
