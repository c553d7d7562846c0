using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Silo.Http;
using OpSync.Sync.Peers;

namespace OpSync.Cli.Sync;

/// <summary>Options of commands that query RPC endpoints directly.</summary>
internal sealed class RpcEndpointOptions(string description)
{
    private const string HeadersName = "--headers";

    private readonly Option<string[]> _urls = new("--endpoint") { Description = description, HelpName = "URL" };

    private readonly Option<string?> _headers = Flag.Of<string?>(
        HeadersName, "FILE", "File with HTTP headers for endpoints, such as API keys: a URL line followed by NAME: VALUE lines");

    public IEnumerable<Option> All => [_urls, _headers];

    public void AddTo(Command command)
    {
        command.Options.Add(_urls);
        command.Options.Add(_headers);
    }

    public bool AnyIn(ParseResult parsed) => ValueParser.Items(parsed.GetValue(_urls)).Length > 0;

    public SyncPlan Complete(SyncPlan plan, ParseResult parsed)
    {
        SettingValues values = new();
        if (parsed.GetValue(_headers) is { } file) values.AddText(Settings.FetchHeaders.Path, file, HeadersName);
        ServerHeaders keys = new HeaderFile(values).ReadServers(Settings.FetchHeaders);
        if (values.Problems.Count > 0)
            throw new UsageException(string.Join('\n', values.FormatErrors(static p => $"{HeadersName}: {p.Text}")));
        return plan with
        {
            Endpoints =
            [
                .. ValueParser.Items(parsed.GetValue(_urls)).Select(
                    static u => new BlockEndpoint(RpcEndpointConfigParser.Url(u), PeerPreference.Usual, [])),
            ],
            Keys = keys,
        };
    }
}
