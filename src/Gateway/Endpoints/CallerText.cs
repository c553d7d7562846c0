namespace OpSync.Gateway.Endpoints;

/// <summary>Helpers for echoing caller input in responses.</summary>
internal static class CallerText
{
    private const int LengthMax = 80;

    /// <summary>Truncates caller input for use in a message.</summary>
    public static string Short(string text) => text.Length <= LengthMax ? text : text[..LengthMax] + "...";
}
