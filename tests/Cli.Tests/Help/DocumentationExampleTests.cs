using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.Cli.Demo;
using OpSync.Hosting.Configuration;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Help;

/// <summary>Checks the commands, settings and configuration examples in the documentation against the program.</summary>
public sealed partial class DocumentationExampleTests
{
    private const string Block = "1:0x352169a828ac9ccb594e907135d07bfa7a75b3ebe5c53fb256f27e8b264cca83";

    private static readonly (string Name, string Text)[] Pages =
    [
        .. Directory.GetFiles(RepositoryRoot.Combine("docs"), "*.md", SearchOption.AllDirectories)
            .Concat([RepositoryRoot.Combine("README.md"), RepositoryRoot.Combine("CONTRIBUTING.md")])
            .Select(static path => (Path.GetFileName(path), File.ReadAllText(path))),
    ];

    [Fact]
    public void Shell_examples_parse_without_errors() => AssertAll(
        from page in Pages
        from script in CodeBlocks(page.Text, "sh")
        from command in ShellCommand().Matches(script.Replace("\\\n", " ", StringComparison.Ordinal))
        select (page.Name, command.Groups[1].Value),
        minimum: 30, static command => FindCommandErrors(command, isComplete: true));

    [Fact]
    public void Inline_commands_use_existing_subcommands_and_flags() => AssertAll(
        FindInProse(InlineCommand()), minimum: 80, static command => FindCommandErrors(command, isComplete: false));

    [Fact]
    public void Demo_suggests_a_valid_start_in_observe_mode()
    {
        string init = DemoCommand.NextSteps.Split('\'')[1]["opsync ".Length..];

        Assert.Empty(FindCommandErrors(init, isComplete: true));
        Assert.True(Program.CreateRoot().Parse(init).GetValue<bool>("--observe"));
    }

    [Fact]
    public void Inline_setting_names_exist() => AssertAll(FindInProse(InlineSetting()), minimum: 100, FindSettingErrors);

    [Fact]
    public void Configuration_examples_have_no_errors() => AssertAll(
        from page in Pages
        from json in CodeBlocks(page.Text, "json")
        where !json.Contains("\"incident\"", StringComparison.Ordinal)   // the webhook payload is not a configuration
        select (page.Name, json),
        minimum: 4, FindConfigErrors);

    [Fact]
    public void Documented_defaults_are_accepted() => AssertAll(
        from page in Pages
        where page.Name == "configuration.md"
        from row in DefaultRow().Matches(page.Text)
        select (page.Name, $"{row.Groups[1].Value}={row.Groups[2].Value}"),
        minimum: 40, static example => FindValueErrors(example.Split('=')[0], example.Split('=')[1]));

    [Fact]
    public void Inline_setting_values_are_accepted() => AssertAll(
        FindInProse(InlineValue()), minimum: 5, static member =>
        {
            (string name, JsonNode? value) = JsonNode.Parse($"{{{member}}}")!.AsObject().Single();
            return SettingTable.All.Where(s => s.Path.Split('.')[^1] == name).Take(1)
                .SelectMany(s => FindValueErrors(s.Path, $"{value}"));
        });

    [Fact]
    public void Latest_is_accepted_as_a_node_head() => Assert.Empty(FindValueErrors("nodes[].head", "latest"));

    [Fact]
    public void Command_reference_lists_every_visible_top_level_command()
    {
        string page = Pages.Single(static p => p.Name == "cli.md").Text;

        Assert.All(
            Program.CreateRoot().Subcommands.Where(static c => !c.Hidden),
            c => Assert.Contains($"`opsync {c.Name}`", page, StringComparison.Ordinal));
    }

    [Fact]
    public void Documentation_checkers_detect_invalid_commands_settings_and_configs()
    {
        Assert.NotEmpty(FindCommandErrors("nodes restart", isComplete: false));
        Assert.NotEmpty(FindCommandErrors("nodes pause --until", isComplete: false));
        Assert.NotEmpty(FindCommandErrors("peers add", isComplete: true));
        Assert.NotEmpty(FindSettingErrors("nodes[].jwt"));
        Assert.NotEmpty(FindValueErrors("nodes[].driver", "anybody"));
        Assert.NotEmpty(FindConfigErrors("\"http\": { \"open\": true }"));
        Assert.NotEmpty(FindConfigErrors("\"pair\": { \"url\": \"10.0.0.6\", \"token\": \"pair.token\" }"));
    }

    /// <param name="minimum">Guards against a pattern that no longer finds the examples.</param>
    private static void AssertAll(
        IEnumerable<(string Page, string Example)> examples, int minimum, Func<string, IEnumerable<string>> findErrors)
    {
        (string Page, string Example)[] all = [.. examples];
        string[] errors = [.. all.Distinct().SelectMany(e => findErrors(e.Example).Select(x => $"{e.Page}: {e.Example}: {x}"))];

        Assert.True(errors.Length == 0, string.Join('\n', errors));
        Assert.True(all.Length >= minimum, $"Found only {all.Length} examples.");
    }

    /// <param name="isComplete">False if the example may omit required arguments, as a mention in a sentence does.</param>
    private static IEnumerable<string> FindCommandErrors(string command, bool isComplete)
    {
        ParseResult parsed = Program.CreateRoot().Parse(
            command.Replace('\'', '"').Replace("N:HASH", Block, StringComparison.Ordinal));

        // The parser accepts an unknown flag as a positional argument.
        IEnumerable<string> flags = parsed.Tokens.TakeWhile(static t => t.Type != TokenType.DoubleDash)
            .Where(static t => t.Type == TokenType.Argument && t.Value.StartsWith("--", StringComparison.Ordinal))
            .Select(static t => t.Value);
        return parsed.UnmatchedTokens.Union(flags).Select(static t => $"unknown '{t}'")
            .Concat(isComplete ? parsed.Errors.Select(static e => e.Message) : []);
    }

    private static IEnumerable<string> FindSettingErrors(string path) =>
        SettingTable.All.Any(s => s.Path == path || s.Path.StartsWith(path + ".", StringComparison.Ordinal)
            || s.Path.StartsWith(path + "[]", StringComparison.Ordinal)) || IsChartValue(path) ? [] : ["unknown setting"];

    /// <summary>The chart's values have a section <c>cluster</c> too.</summary>
    private static bool IsChartValue(string path)
    {
        JsonNode? schema = JsonNode.Parse(File.ReadAllText(RepositoryRoot.Combine("k8s", "chart", "values.schema.json")));
        return path.Split('.').Aggregate(schema, static (parent, name) => parent?["properties"]?[name]) is not null;
    }

    /// <summary>Validates one value in an otherwise valid configuration, in the roles that read every setting.</summary>
    private static IEnumerable<string> FindValueErrors(string path, string value)
    {
        foreach (Role role in (Role[])[Role.Up, Role.Silo])
        {
            SettingValues values = new();
            values.AddText("postgres", "Host=db;Database=opsync", "test");
            values.AddText("cluster.secret", ClusterSecrets.First, "test");
            values.AddText("chains[0].network", "op-mainnet", "test");
            values.AddText("chains[0].endpoints", "http://10.0.0.7:8545", "test");
            values.AddText("nodes[0].engine", "http://10.0.0.8:8551", "test");
            values.AddText(path.Replace("[]", "[0]", StringComparison.Ordinal), value, "test");
            new ServiceConfigParser(values, role).Parse();
            foreach (string error in values.FormatErrors()) yield return error;
        }
    }

    /// <summary>Validates a whole file, or members of one, as <c>opsync config check</c> does.</summary>
    private static IEnumerable<string> FindConfigErrors(string json)
    {
        JsonObject config = JsonNode.Parse(json.StartsWith('{') ? json : $"{{{json}}}")!.AsObject();
        config["chains"] ??= JsonNode.Parse("""[{ "network": "op-mainnet", "source": "http://10.0.0.7:9545" }]""");
        bool isCluster = config.ContainsKey("cluster");
        if (isCluster)
        {
            config["postgres"] = "Host=db;Database=opsync";
            config["cluster"]!["secret"] ??= ClusterSecrets.First;
        }

        using TempDirectory temp = new();
        using Certificates certificates = new(temp["certs"]);
        File.WriteAllText(temp["jwt.hex"], new string('a', 64));
        File.WriteAllText(temp["admin.hex"], new string('b', 64));
        File.WriteAllText(temp["read.token"], "token-of-a-read-only-caller");
        File.WriteAllText(temp["pair.token"], "token-of-the-other-instance");
        File.WriteAllText(temp["opsync.json"], config.ToJsonString());

        SettingValues values = new();
        values.AddFile(temp["opsync.json"]);
        new ServiceConfigParser(values, isCluster ? Role.Silo : Role.Up).Parse();
        return values.FormatErrors();
    }

    private static IEnumerable<string> CodeBlocks(string page, string language) =>
        CodeBlock().Matches(page).Where(m => m.Groups[1].Value == language).Select(static m => m.Groups[2].Value);

    private static IEnumerable<(string Page, string Example)> FindInProse(Regex pattern) =>
        from page in Pages
        from match in pattern.Matches(CodeBlock().Replace(page.Text, "").Replace('\n', ' '))
        select (page.Name, match.Groups[1].Value);

    [GeneratedRegex(@"^\| `([\w.\[\]]+)` \| `([^`]+)` \|", RegexOptions.Multiline)]
    private static partial Regex DefaultRow();

    [GeneratedRegex("""`("\w+": (?:"[^"`]+"|true|false|\d+))`""")]
    private static partial Regex InlineValue();

    [GeneratedRegex(@"^```(\w*)\n(.*?)^```", RegexOptions.Singleline | RegexOptions.Multiline)]
    private static partial Regex CodeBlock();

    /// <summary>The arguments of an opsync command at the start of a line or pipe stage, after any known wrapper.</summary>
    [GeneratedRegex(
        @"(?<=^|\| )(?:sudo -u opsync |ssh HOST |docker compose exec opsync |\w+=\S+ )?"
            + @"(?:opsync|dotnet run .* src/Cli --) ([^|>#\n]+)",
        RegexOptions.Multiline)]
    private static partial Regex ShellCommand();

    [GeneratedRegex(@"`(?:sudo -u opsync \./)?opsync ([^`|>]+)`")]
    private static partial Regex InlineCommand();

    [GeneratedRegex(@"`((?:chains\[\]|nodes\[\]|http|p2p|eth|fetch|cluster|health|log|alerts|pair|otlp)"
        + @"\.[\w.\[\]]+)(?<!\.yaml)`")]
    private static partial Regex InlineSetting();
}
