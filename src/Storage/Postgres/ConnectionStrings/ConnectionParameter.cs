namespace OpSync.Storage.Postgres.ConnectionStrings;

/// <summary>One parameter of a connection string, without its quotes and escapes.</summary>
/// <param name="Value">Null if its closing quote is missing.</param>
/// <param name="MayBeInPassword">True if the parameter may be a piece of a password that was not escaped.</param>
internal sealed record ConnectionParameter(string Name, string? Value, bool MayBeInPassword = false)
{
    /// <summary>Stands for text that does not have the form <c>name=value</c>.</summary>
    public static readonly ConnectionParameter Malformed = new("", "");

    /// <summary>Omits the name and the value, either of which may contain a password.</summary>
    public override string ToString() => nameof(ConnectionParameter);
}
