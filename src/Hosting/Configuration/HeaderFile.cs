using System.Text;
using OpSync.Silo.Http;

namespace OpSync.Hosting.Configuration;

/// <summary>
/// Parses files of HTTP headers. Errors are recorded in the setting values and never include header values, which are secrets.
/// </summary>
internal sealed class HeaderFile(SettingValues values)
{
    /// <summary>Returns the headers in the file that a setting specifies, or none if the setting is absent.</summary>
    public IReadOnlyList<(string Name, string Value)> Read(Setting<string?> setting) => Open(setting, ReadHeaders) ?? [];

    /// <summary>Reads headers for several servers. Each server URL is on its own line, followed by its headers.</summary>
    public ServerHeaders ReadServers(Setting<string?> setting) => Open(setting, ReadServers) ?? ServerHeaders.None;

    private T? Open<T>(Setting<string?> setting, Func<ReadOnlyMemory<byte>, List<string>, T> read)
        where T : class
    {
        if (values.Get(setting) is not { } file) return null;
        List<string> faults = [];
        if (!TextFile.TryRead(file, out ReadOnlyMemory<byte> text, out string? error)) faults.Add($"the file {error}.");
        T headers = read(text, faults);
        foreach (string fault in faults) values.AddError(setting, fault);
        return headers;
    }

    private static IReadOnlyList<(string Name, string Value)> ReadHeaders(ReadOnlyMemory<byte> text, List<string> faults)
    {
        List<(string, string)> headers = [];
        foreach ((int number, string line) in Lines(text))
        {
            if (Header(line) is { } header) headers.Add(header);
            else faults.Add(Fault(number, "is not a request header, NAME: VALUE."));
        }

        return headers;
    }

    private static ServerHeaders ReadServers(ReadOnlyMemory<byte> text, List<string> faults)
    {
        List<(Uri, string, string)> headers = [];
        Uri? server = null;
        foreach ((int number, string line) in Lines(text))
        {
            bool isUrl = Uri.TryCreate(line.Trim(), UriKind.Absolute, out Uri? url)
                && url is { Scheme: "http" or "https" or "ws" or "wss", Host.Length: > 0 };
            if (isUrl) server = url;
            else if (Header(line) is not { } header) faults.Add(Fault(number, "is neither a URL nor a header, NAME: VALUE."));
            else if (server is null)
                faults.Add(Fault(number, "is a header without a server: put the URL of the server on a line above it."));
            else headers.Add((server, header.Name, header.Value));
        }

        return new ServerHeaders(headers);
    }

    private static string Fault(int line, string text) => $"line {line} of the file {text}";

    private static IEnumerable<(int Number, string Line)> Lines(ReadOnlyMemory<byte> text) =>
        Encoding.UTF8.GetString(text.Span).ReplaceLineEndings("\n").Split('\n').Index()
            .Where(static l => !string.IsNullOrWhiteSpace(l.Item)).Select(static l => (l.Index + 1, l.Item));

    /// <summary>Parses a line into a valid request header, or returns null.</summary>
    private static (string Name, string Value)? Header(string line)
    {
        int colon = line.IndexOf(':', StringComparison.Ordinal);
        string name = colon < 0 ? "" : line[..colon].Trim();
        string value = line[(colon + 1)..].Trim();
        using HttpRequestMessage request = new();
        return value.Length > 0 && !value.Any(static c => char.IsControl(c) || !char.IsAscii(c))
            && request.Headers.TryAddWithoutValidation(name, value) ? (name, value) : null;
    }
}
