namespace OpSync.Gateway.Streaming.Rules;

/// <summary>Human-readable reasons why a stream is delayed, other than a missing block.</summary>
internal static class StreamDelays
{
    public const string Response = "A silo or the database has not responded yet.";

    public const string Memory = "Other streams hold the gateway's memory for blocks.";

    public const string Reader = "The caller has not read the blocks that were sent.";
}
