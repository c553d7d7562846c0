using OpSync.Codec.Primitives;
using OpSync.Gateway;
using OpSync.Gateway.Security;

namespace OpSync.Hosting.Configuration;

/// <summary>Parses <c>http.tokens</c>.</summary>
/// <remarks>
/// A token whose file is missing or invalid gets a hash that matches nothing, and only a warning. An error would leave the
/// previous token valid, and stop the reload of all others.
/// </remarks>
internal sealed class TokenConfigParser(SettingValues values)
{
    private const int TokensMax = 256;
    private const int NameLengthMax = 64;
    private const int HashBytes = 32;

    /// <summary>Returns the files that contain a token or its hash.</summary>
    public static IEnumerable<string> FilesOf(SettingValues values) =>
        values.Entries(Settings.Tokens).Select(index => values.Get(FileSettingOf(values, index))).OfType<string>();

    public List<GatewayToken> Parse()
    {
        IReadOnlyList<int> entries = values.Entries(Settings.Tokens);
        if (entries.Count > TokensMax)
            values.AddErrorAt(Settings.Tokens, $"{entries.Count} tokens exceed the limit of {TokensMax}.");
        return [.. entries.Take(TokensMax).Select(ParseEntry)];
    }

    private static Setting<string?> FileSettingOf(SettingValues values, int index) =>
        values.Has(Settings.TokenFile[index]) ? Settings.TokenFile[index] : Settings.TokenHashFile[index];

    private GatewayToken ParseEntry(int index)
    {
        string name = values.Get(Settings.TokenName[index]) ?? $"token-{index}";
        if (name.Length > NameLengthMax)
            values.AddError(Settings.TokenName[index], $"'{name}' must have at most {NameLengthMax} characters.");
        GatewayToken token = new(name, new byte[HashBytes], ParseScopes(index));
        bool isPlain = values.Has(Settings.TokenFile[index]);
        Setting<string?> inline = Settings.TokenHash[index];
        Setting<string?> setting = FileSettingOf(values, index);
        if (isPlain && (values.Has(inline) || values.Has(Settings.TokenHashFile[index])))
            values.AddError(setting, "cannot be combined with hash or hashFile. Remove one of them, from the file or variables.");

        // An inline hash overrides a hash file.
        if (values.Get(setting) is not { } file || (!isPlain && values.Has(inline)))
            return token with { Hash = ParseHash(inline, values.Get(inline)) };
        return ReadFile(token with { File = file }, setting, isPlain);
    }

    private GatewayToken ReadFile(GatewayToken token, Setting<string?> setting, bool isPlain)
    {
        if (TextFile.TryReadTrimmed(token.File!, out string? text, out string? error))
        {
            if (!isPlain) return token with { Hash = ParseHash(setting, text) };
            if (TokenRegistry.IsWellFormed(text)) return token with { Hash = TokenRegistry.HashOf(text) };
            error = $"must contain {TokenRegistry.TextMin} to {TokenRegistry.TextMax} printable ASCII characters without spaces";
        }

        bool isUnread = error.StartsWith(TextFile.Unreadable, StringComparison.Ordinal);
        string unless = isUnread ? ", unless this process has read it before" : "";
        values.AddWarning(setting, $"{token.File} {error}, so this token is not accepted{unless}.");
        return token with { IsUnread = isUnread };
    }

    private byte[] ParseHash(Setting<string?> setting, string? text)
    {
        byte[] hash = new byte[HashBytes];
        if (!Hex.TryDecodeExact(text?.Replace("sha256:", "", StringComparison.Ordinal), hash))
            values.AddError(setting, "must be the SHA-256 of the token, 64 hex digits: 'opsync token new' prints it.");
        return hash;
    }

    private GatewayScopes ParseScopes(int index)
    {
        GatewayScopes scopes = GatewayScopes.None;
        foreach (string text in values.Get(Settings.TokenScopes[index]))
        {
            if (text is "read" or "stream" or "sync" or "admin") scopes |= Enum.Parse<GatewayScopes>(text, ignoreCase: true);
            else values.AddError(Settings.TokenScopes[index], $"'{text}' is not read, stream, sync or admin.");
        }

        if (scopes == GatewayScopes.None)
            values.AddError(Settings.TokenScopes[index], "is empty: expected read, stream, sync or admin.");
        return scopes;
    }
}
