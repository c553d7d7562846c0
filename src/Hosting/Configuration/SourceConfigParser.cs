using OpSync.Gateway.Rpc;

namespace OpSync.Hosting.Configuration;

/// <summary>Parses the trusted sources of a chain's safe and finalized heads.</summary>
internal sealed class SourceConfigParser(SettingValues values, TimeProvider time)
{
    /// <summary>Maximum number of trusted sources. More would not make the quorum safer.</summary>
    private const int SourcesMax = 16;

    private const string InvalidUrl =
        "is not an http, https, ws or wss URL. In a user name or password, write %23 for # and %2F for /.";

    public IReadOnlyList<TrustedSourceSettings> Parse(int index)
    {
        Setting<IReadOnlyList<string>> setting = Settings.ChainSource[index];
        Setting<string?> headers = Settings.ChainSourceHeaders[index];
        SourceKind? kind = values.Get<SourceKind?>(Settings.ChainSourceKind[index], static t => KindOf(t));
        Uri[] urls = [.. Urls(setting).DistinctBy(static u => u.AbsoluteUri)];
        if (urls.Length > SourcesMax) values.AddError(setting, $"{urls.Length} sources exceed the limit of {SourcesMax}.");
        if (urls.Length > 1 && values.Has(headers))
        {
            values.AddError(
                headers, "Several sources are configured: put the headers of each below its URL, in the file of fetch.headers.");
        }

        Uri?[] originals = DuplicateSourceDetector.FindOriginals(urls, time);
        WarnOfDuplicates(setting, urls, originals);
        if (urls.Length != 1)
        {
            // Multiple sources can be of different kinds, so only the supernode kind applies to all of them.
            SourceKind? all = kind == SourceKind.Supernode ? kind : null;
            return [.. urls.Zip(originals, (u, first) => new TrustedSourceSettings(u, all) { DuplicateOf = first?.AbsoluteUri })];
        }

        return [new TrustedSourceSettings(urls[0], kind) { Headers = new HeaderFile(values).Read(headers) }];
    }

    private void WarnOfDuplicates(Setting setting, Uri[] urls, Uri?[] originals)
    {
        foreach ((Uri url, Uri? first) in urls.Zip(originals))
        {
            if (first is null) continue;
            values.AddWarning(setting, $"{url.Authority} is a duplicate of {first.Authority}: they back each "
                + "other up, but share one vote on the safe head.");
        }
    }

    /// <param name="name">Prefix of the error message.</param>
    public static SourceKind KindOf(string text, string name = "") => text switch
    {
        "opNode" => SourceKind.OpNode,
        "execution" => SourceKind.Execution,
        "supernode" => SourceKind.Supernode,
        _ => throw new UsageException($"{name}'{text}' is not opNode, execution or supernode."),
    };

    /// <summary>Parses the URL of a single endpoint, such as that of L1.</summary>
    public static Uri ReadEndpoint(string text) => ReadUrl(text) ?? throw new UsageException($"This {InvalidUrl}");

    private static Uri? ReadUrl(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? url)
            && url is { Scheme: "http" or "https" or "ws" or "wss", Host.Length: > 0 } ? url : null;

    private IEnumerable<Uri> Urls(Setting<IReadOnlyList<string>> setting)
    {
        List<string> texts = [];
        foreach (string text in values.Get(setting))
        {
            // A comma inside a path or password does not separate URLs.
            if (texts.Count == 0 || text.Contains("://", StringComparison.Ordinal)) texts.Add(text);
            else texts[^1] += "," + text;
        }

        foreach (string text in texts)
        {
            if (ReadUrl(text) is { } url)
            {
                yield return url;
            }
            else
            {
                values.AddError(setting, InvalidUrl);
            }
        }
    }
}
