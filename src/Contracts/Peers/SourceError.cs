namespace OpSync.Contracts.Peers;

/// <summary>The cause of a data source's failed request.</summary>
/// <param name="Text">A clause that quotes the data source's own message, if it sent one: bounded, escaped and redacted.</param>
[GenerateSerializer, Immutable, Alias("opsync.source-error")]
public sealed record SourceError([property: Id(0)] SourceErrorKind Kind, [property: Id(1)] string Text)
{
    /// <summary>The suggested action for the operator.</summary>
    public string Advice => Kind switch
    {
        SourceErrorKind.Rejected => "Look up the error in the provider's documentation, or check the node's log.",
        SourceErrorKind.PaymentRequired => "Check the provider's plan, balance and quota.",
        SourceErrorKind.AccessDenied => "Check the API key in the URL or the headers, and what the provider allows that key.",
        SourceErrorKind.RateLimited => "Check the provider's rate limit and quota, and other programs that use the same key.",
        SourceErrorKind.ServerError => "Check the provider's status, or the node and the proxy in front of it.",
        SourceErrorKind.InvalidResponse => "Check that the URL is a JSON-RPC URL of this chain, and any proxy in between.",
        SourceErrorKind.Unsupported => "Allow the method in the provider's plan, the node's flags or its proxy.",
        SourceErrorKind.Unreachable => "Check that the data source is running and that its URL is correct.",
        SourceErrorKind.Timeout => "Check the data source's load, and the network path to it.",
        SourceErrorKind.Unexplained => "Check the data source's log and version.",
    };
}
