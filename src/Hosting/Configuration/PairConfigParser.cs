using OpSync.Silo.Hosting;

namespace OpSync.Hosting.Configuration;

/// <summary>Parses the settings for the other instance of an HA pair.</summary>
internal sealed class PairConfigParser(SettingValues values)
{
    public PairSettings? Parse()
    {
        string? file = values.Get(Settings.PairToken);
        string? token = null;
        if (file is not null && !TextFile.TryReadTrimmed(file, out token, out string? error))
            values.AddError(Settings.PairToken, $"{file} {error}.");
        else if (token.AsSpan().ContainsAnyExceptInRange('!', '~'))
            values.AddError(Settings.PairToken, $"{file} does not contain a token: expected one line of printable ASCII.");
        if (values.Get(Settings.PairUrl) is not { } text)
        {
            if (file is not null) values.AddError(Settings.PairToken, "This setting is for pair.url, which is missing.");
            return null;
        }

        if (!Uri.TryCreate(text, UriKind.Absolute, out Uri? url) || url.Scheme is not ("http" or "https"))
        {
            values.AddError(Settings.PairUrl, "This is not an http or https URL.");
            return null;
        }

        // The instances would reject each other's calls, so both could drive a client, and a pause would reach only one.
        if (file is null && !values.IsUnresolved(Settings.PairToken) && !values.Get(Settings.HttpOpenAdmin))
        {
            values.AddError(
                Settings.PairToken,
                "is required with pair.url. Create it with 'opsync token new --scope read --scope admin', and add the same "
                    + "token to http.tokens on the other instance.");
        }

        return new PairSettings(url, token);
    }
}
