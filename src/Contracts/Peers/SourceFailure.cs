namespace OpSync.Contracts.Peers;

/// <summary>Requests that a data source keeps failing, and that are therefore backed off.</summary>
/// <param name="Heights">From the lowest to the highest height that failed; null if the data source is not usable at all.</param>
/// <param name="Error">The latest error.</param>
[GenerateSerializer, Immutable, Alias("opsync.source-failure")]
public sealed record SourceFailure(
    [property: Id(0)] ulong ChainId,
    [property: Id(1)] FetchedData Data,
    [property: Id(2)] BlockRange? Heights,
    [property: Id(3)] SourceError Error)
{
    /// <summary>True once requests have failed for long enough to open an incident.</summary>
    [Id(4)] public bool IsLasting { get; init; }

    /// <summary>Returns true if a block is among those that the data source fails to serve.</summary>
    public bool AffectsBlock(ulong number) => Data == FetchedData.Blocks && Heights?.Contains(number) != false;

    /// <summary>Returns a phrase that completes a sentence whose subject is the data source.</summary>
    public string Describe()
    {
        string blocks = Heights switch
        {
            null => "blocks",
            { Count: 1 } one => $"block {one.First}",
            { } some => $"blocks {some.First} to {some.Last}",
        };
        return $"fails to serve {(Data == FetchedData.Receipts ? "the receipts of " : "")}{blocks}: {Error.Text}";
    }
}

/// <summary>The kinds of data whose failures are tracked separately.</summary>
public enum FetchedData
{
    /// <summary>Blocks, by number.</summary>
    Blocks,

    /// <summary>The receipts of blocks.</summary>
    Receipts,
}
