using System.CommandLine;
using System.CommandLine.Parsing;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Gateway;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Remote;

/// <summary>
/// Resolves the gateway's address and token from flags, then <c>OPSYNC_GATEWAY</c> and <c>OPSYNC_TOKEN</c>, then the local
/// configuration.
/// </summary>
/// <param name="hasLocalMode">True for a command that does the work itself unless a gateway is specified.</param>
internal sealed class RemoteOptions(bool hasLocalMode = false)
{
    public const string Variable = "OPSYNC_GATEWAY";

    private readonly Option<string?> _gateway = Flag.Of<string?>(
        "--gateway", "URL",
        hasLocalMode
            ? $"URL of a running service (default: {Variable}). Without one, the command runs locally"
            : $"URL of a running service (default: {Variable}, then the local opsync.json)");

    private readonly Option<string?> _token =
        new("--token-file")
        {
            Description = "File with the access token (default: the token in OPSYNC_TOKEN)",
            HelpName = "FILE"
        };

    public Option<bool> Json { get; } = CommonOptions.Json();

    /// <summary>Selects the service of a command that only calls one.</summary>
    public Option<string?> Config { get; } = Flag.Of<string?>(
        "--config", "FILE", "Configuration file of the running service (default: the local opsync.json)");

    public void AddTo(Command command)
    {
        command.Options.Add(_gateway);
        command.Options.Add(_token);
    }

    /// <summary>True if a gateway is specified. The environment variable is ignored if a local-only option is given.</summary>
    /// <param name="local">Options that apply only to local execution.</param>
    public bool IsGiven(ParseResult parsed, params IEnumerable<Option> local)
    {
        if (parsed.GetValue(_gateway) is not null)
        {
            UnusedOptions.Report(parsed, "with --gateway", local);
            return true;
        }

        bool isLocal = local.Any(o => parsed.GetResult(o) is { Implicit: false });
        if (string.IsNullOrEmpty(Variables.Get(Variable)) || isLocal) return false;
        Terminal.WriteError($"Using the service at {Variables.Get(Variable)}, from {Variable}.");
        return true;
    }

    /// <summary>Creates a client for the specified gateway or the locally configured service.</summary>
    /// <param name="seconds">The command's timeout; 0 for none.</param>
    /// <param name="own">The service to call, whatever the options specify; null to use the options.</param>
    public GatewayClient Connect(ParseResult parsed, double seconds = 0, LocalService? own = null)
    {
        own ??= FindByConfig(parsed);
        string? named = parsed.GetValue(_gateway) ?? Variables.Get(Variable);
        if (string.IsNullOrEmpty(named)) own ??= LocalService.Find();
        if (own?.ConfigError is { } configError)
            Terminal.WriteError($"{configError} Trying the service at {own.Address}.");
        string text = own?.Address.ToString() ?? named!;
        if (!Uri.TryCreate(text, UriKind.Absolute, out Uri? address) || address.Scheme is not ("http" or "https"))
        {
            throw new UsageException(
                $"The gateway '{text}' is not an http or https URL, "
                + $"for example http://127.0.0.1:{GatewaySettings.DefaultPort}.");
        }

        return new GatewayClient(address, FindToken(parsed.GetValue(_token)), seconds, own);
    }

    /// <summary>Returns the token in a file, or else in <c>OPSYNC_TOKEN</c>; null if there is none.</summary>
    public static string? FindToken(string? file)
    {
        string? token = file is not null ? ReadToken(file) : Variables.Get("OPSYNC_TOKEN")?.Trim();
        if (token is not null && token.AsSpan().ContainsAnyExceptInRange('!', '~'))
            throw new UsageException("Invalid token: expected one line of printable ASCII characters without spaces.");
        return string.IsNullOrEmpty(token) ? null : token;
    }

    /// <summary>Returns the service that <c>--config</c> selects; null without that option.</summary>
    private LocalService? FindByConfig(ParseResult parsed)
    {
        if (parsed.GetValue(Config) is not { } file) return null;
        if (parsed.GetValue(_gateway) is not null) throw new UsageException("Specify either --config or --gateway.");

        // Falling back to the default address could change another service.
        SettingValues values = AmbientConfig.Read(file);
        if (values.HasUnreadFile) throw new UsageException(string.Join('\n', values.FormatErrors()));
        return LocalService.Of(values);
    }

    private static string ReadToken(string file) =>
        TextFile.TryReadTrimmed(file, out string? token, out string? error)
            ? token
            : throw new UsageException($"The token file '{file}' {error}.");
}

/// <summary>Helpers for commands that only call a running service.</summary>
internal static class RemoteQueryCommand
{
    /// <summary>Adds the remote options to a command and sets its action.</summary>
    /// <param name="remote">Shared by all commands of a group, so that the options can also precede the subcommand.</param>
    /// <param name="action">Calls the service and prints the result. The Boolean selects JSON output.</param>
    public static Command WithRemoteAction(
        this Command command, RemoteOptions remote, Func<ParseResult, GatewayClient, bool, CancellationToken, Task> action) =>
        command.WithRemoteAction(remote, async (parsed, client, isJson, cancellationToken) =>
        {
            await action(parsed, client, isJson, cancellationToken);
            return ExitCode.Done;
        });

    /// <summary>Overload for an action that returns an exit code.</summary>
    public static Command WithRemoteAction(
        this Command command, RemoteOptions remote, Func<ParseResult, GatewayClient, bool, CancellationToken, Task<int>> action)
    {
        command.Options.Add(remote.Json);
        command.Options.Add(remote.Config);
        remote.AddTo(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            RejectUnknownOptions(parsed);
            using GatewayClient client = remote.Connect(parsed);
            return await action(parsed, client, parsed.GetValue(remote.Json), cancellationToken);
        });
        return command;
    }

    /// <summary>The parser takes an unknown option for a name, so the command would act before it fails on that name.</summary>
    private static void RejectUnknownOptions(ParseResult parsed)
    {
        IEnumerable<Token> arguments = parsed.CommandResult.Children.OfType<ArgumentResult>().SelectMany(static a => a.Tokens);
        Token? unknown = parsed.Tokens.TakeWhile(static t => t.Type != TokenType.DoubleDash).Intersect(arguments)
            .FirstOrDefault(static t => t.Value is ['-', _, ..]);
        if (unknown is null) return;
        string hint = NameSuggester.Hint(unknown.Value, parsed.CommandResult.Command.Options.Select(static o => o.Name));
        throw new UsageException($"Unknown option '{unknown.Value}'.{hint}");
    }
}
