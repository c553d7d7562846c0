using OpSync.Silo.Nodes;

namespace OpSync.Cli.Configuration;

/// <summary>Reads which second service has the same fleet.</summary>
internal sealed class PairPlanner(SettingValues values)
{
    public PairSettings? Make()
    {
        string? file = values.Text("pair.token"), token = null;
        if (file is not null && !TextFile.TryReadWord(file, out token, out string? error))
            values.Fault("pair.token", $"{file} {error}.");
        else if (token.AsSpan().ContainsAnyExceptInRange('!', '~'))
            values.Fault("pair.token", $"{file} holds no token: that is one line of letters, digits and signs.");
        if (values.Text("pair.url") is not { } text)
        {
            if (file is not null) values.Fault("pair.token", "It is for pair.url, which is missing.");
            return null;
        }

        if (Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https")
            return new PairSettings(url, token);
        values.Fault("pair.url", "This is not an http or https URL.");
        return null;
    }
}
