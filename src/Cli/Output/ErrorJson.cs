namespace OpSync.Cli.Output;

/// <summary>The <c>--json</c> output of a command that failed before producing a result.</summary>
internal sealed record ErrorJson
{
    public required string Result { get; init; }

    public required string Reason { get; init; }
}
