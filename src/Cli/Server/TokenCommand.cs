using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Cli.Output;
using OpSync.Gateway.Security;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Server;

/// <c>opsync token new</c>: generates an access token for the gateway.
internal static class TokenCommand
{
    private const string Names = "read, stream, sync or admin";

    private static readonly string[] All = ["read", "sync", "admin"];
    private static readonly string[] Valid = ["read", "stream", "sync", "admin"];

    public static Command Create()
    {
        Option<string> name = new("--name")
        {
            Description = "Team that owns the token; several tokens may share a name",
            HelpName = "NAME",
            DefaultValueFactory = _ => "operator"
        };
        Option<string[]> scopes =
            new("--scope") { Description = $"{Names}; repeatable", DefaultValueFactory = _ => All };
        scopes.CompletionSources.Add(Valid);
        Option<bool> json = new("--json") { Description = "Print one JSON object with name, token, hash and scopes" };
        Command create =
            new("new", "Generate a token, and print it once with its entry for http.tokens.") { name, scopes, json };
        create.SetAction(parsed =>
        {
            string[] given = [.. ValueParser.Items(parsed.GetValue(scopes)).Distinct()];
            if (given.Length == 0 || given.Except(Valid).Any())
                throw new UsageException($"--scope '{string.Join(',', given)}' is invalid: expected {Names}.");
            (string token, byte[] hash) = TokenRegistry.Create();
            string hashText = $"sha256:{Convert.ToHexStringLower(hash)}";
            if (parsed.GetValue(json))
            {
                JsonObject result = new()
                {
                    ["name"] = parsed.GetValue(name),
                    ["token"] = token,
                    ["hash"] = hashText,
                    ["scopes"] = new JsonArray([.. given.Select(static s => JsonValue.Create(s))]),
                };
                Console.Out.WriteLine(result.ToJsonString());
                return ExitCode.Done;
            }

            string granted = string.Join(", ", given.Select(s => $"\"{s}\""));
            JsonEncodedText tokenName = JsonEncodedText.Encode(parsed.GetValue(name)!);
            Console.Out.WriteLine(token);
            Terminal.WriteError(
                "The token is on stdout and is not stored anywhere. Save it in a file beside the configuration, "
                + "and add this to http.tokens, with that file's name:");
            WriteEntry("tokenFile", $"{tokenName}.token");
            Terminal.WriteError("If the token itself must not be on the server, add this instead:");
            WriteEntry("hash", hashText);
            return ExitCode.Done;

            void WriteEntry(string key, string value) =>
                Console.Error.WriteLine($"{{ \"name\": \"{tokenName}\", \"{key}\": \"{value}\", \"scopes\": [{granted}] }}");
        });
        return new Command("token", "Access tokens of the gateway.") { create };
    }
}
