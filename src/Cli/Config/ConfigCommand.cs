using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Nodes;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.Silo.Hosting;

namespace OpSync.Cli.Config;

/// <summary><c>opsync config</c>: validates and prints a configuration, and prints its JSON Schema.</summary>
internal static class ConfigCommand
{
    public static Command Create()
    {
        Option<bool> strict = new("--strict") { Description = "Treat warnings as errors (exit code 2)" };
        Option<bool> database = new("--database") { Description = "Also compare each chain's genesis with that in PostgreSQL" };
        Command check = Validating(
            new Command("check", "Validate a configuration and explain every error.") { strict, database },
            static (_, _, config) => Describe(config), strict, database);
        Option<bool> json = new("--json") { Description = "Print one JSON object" };
        Command show = Validating(
            new Command("show", "Print the effective settings and the origin of each, without secrets.") { json },
            (parsed, values, _) => parsed.GetValue(json) ? [EffectiveConfig.ToJson(values)] : EffectiveConfig.ToLines(values));
        Command schema = new("schema", "Print the JSON Schema of the configuration file, for editors and validators.");
        schema.SetAction(static _ => Console.Out.WriteLine(ConfigSchema.Create().ToJsonString(JsonMerge.Indented)));
        return new Command("config", "The configuration of 'opsync up', 'silo' and 'gateway'.") { check, show, schema };
    }

    /// <summary>Makes a command read the configuration as the service does, and print a result if it is valid.</summary>
    /// <param name="database">Allows a connection to PostgreSQL; null for a command that checks no store.</param>
    private static Command Validating(
        Command command, Func<ParseResult, SettingValues, ServiceConfig, IEnumerable<string>> print, Option<bool>? strict = null,
        Option<bool>? database = null)
    {
        UpOptions options = new();
        Option<Role?> role = new("--role")
        {
            Description = "Role to validate for: up, silo or gateway. Settings that the role does not use are not validated "
                + "(default: the cluster role that runs on this machine, otherwise up)",
            HelpName = "ROLE",
        };
        command.Options.Add(role);
        options.AddTo(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            SettingValues values = options.Read(parsed);
            if (values.Note is { } note) Terminal.WriteError(note);
            ServiceConfig? config = new ServiceConfigParser(values, parsed.GetValue(role) ?? DetectRole(values)).Parse();
            if (config is { Role: not Role.Gateway })
            {
                values.Warnings.AddRange(SetupWarnings.FindMissingSources(values, config));
                values.Warnings.AddRange(SetupWarnings.FindMissingSecrets(values));
            }

            if (config is not null && database is not null && (config.Postgres is null || parsed.GetValue(database)))
                ChainLoader.CheckStores(values, config, await StoredChains.ReadAsync(config, cancellationToken));

            foreach (ConfigProblem warning in values.Warnings) Terminal.WriteError($"warning: {warning}");
            foreach (string problem in values.FormatErrors()) Terminal.WriteError(problem);
            if (config is null || values.Problems.Count > 0) return ExitCode.Usage;
            if (strict is not null && parsed.GetValue(strict) && values.Warnings.Count > 0)
                throw new UsageException("The configuration has warnings, which --strict treats as errors.");
            foreach (string line in print(parsed, values, config)) await Console.Out.WriteLineAsync(line, CancellationToken.None);
            return ExitCode.Done;
        });
        return command;
    }

    private static Role DetectRole(SettingValues values)
    {
        Role role = LocalRoleDetector.Detect(values);
        string name = role == Role.Silo ? "silo" : "gateway";
        if (role != Role.Up) Terminal.WriteError($"Validating for the {name} on this machine. Use --role for another role.");
        return role;
    }

    private static string DescribeKind(NodeSetup node)
    {
        string kind = node.Kind == NodeKind.Engine ? "execution client" : "op-node";
        return node.Driver == NodeSetup.Observe ? $"observed {kind}" : kind;
    }

    /// <summary>Returns a group under a name pattern, followed by its canary pods.</summary>
    private static IEnumerable<(string Name, NodeSetup Setup)> NodesOf(NodeGroup group)
    {
        yield return (group.Name + (group.HasPodNames ? "-N" : "-ADDRESS"), group.Setup);
        if (group.Canary is not { } canary) yield break;
        foreach (string pod in canary.Pods) yield return (pod, group.Setup.WithDriver(canary.Driver));
    }

    /// <summary>Summarizes the resolved configuration, one line per component.</summary>
    private static IEnumerable<string> Describe(ServiceConfig serviceConfig)
    {
        foreach (ChainConfig chain in serviceConfig.Chains)
        {
            yield return $"chain {chain.Spec.ChainId} '{chain.Name}': {Plural.Of(chain.Peers.Count, "peer")}, "
                + $"{Plural.Of(chain.Anchors.Count, "anchor")}, "
                + $"blocks in {(serviceConfig.Postgres is null ? chain.DataDir : "PostgreSQL")}";
            foreach (Uri source in chain.Gateway.Sources.Select(static s => s.Url))
                yield return $"  trusted source {Secret.Redact(Secrecy.Url, source.AbsoluteUri)}";
            foreach ((string name, NodeSetup node) in serviceConfig.Nodes.Select(static n => (n.Key, n.Value))
                .Concat(serviceConfig.NodeGroups.SelectMany(NodesOf)))
            {
                if (node.ChainId != chain.Spec.ChainId) continue;
                yield return $"  node '{name}': {DescribeKind(node)} at {Secret.Redact(Secrecy.Url, node.Url)}";
            }
        }

        if (serviceConfig.Gateway is { } gateway)
        {
            string jwt = gateway.JwtSecret is null ? "" : " and a JWT secret";
            string reads = gateway.OpenRead ? "are open" : "need a token";
            string admin = gateway.OpenAdmin ? "they have full access" : "administration needs the token generated at startup";
            yield return $"http on {string.Join(", ", gateway.Listen)}: " + (gateway.HasCredentials
                ? $"{gateway.Tokens.Count} tokens{jwt}, reads {reads}"
                : $"no token, so only local requests are allowed, and {admin}");
        }

        if (serviceConfig.Role != Role.Gateway)
        {
            string listen = serviceConfig.Silo.Listen.Count == 0 ? "no address" : string.Join(", ", serviceConfig.Silo.Listen);
            yield return $"libp2p on {listen}"
                + (serviceConfig.Silo.Network.ClientListen is { } own ? $", execution clients on {own}" : "");
        }

        if (serviceConfig.Silo.Cluster is not { } cluster) yield break;
        yield return $"cluster '{cluster.ClusterId}' of service "
            + $"'{cluster.ServiceId}'{(cluster.FastFailover ? ", fast failover" : "")}";
        if (serviceConfig.Role == Role.Silo)
        {
            string identity = serviceConfig.DerivesIdentity ? "derived from cluster.secret" : serviceConfig.KeyFile;
            yield return $"silo '{cluster.SiloName}' at {cluster.Address?.ToString() ?? "this host's address"}, "
                + $"ports {cluster.SiloPort} and {cluster.GatewayPort}, identity {identity}, "
                + $"health on {serviceConfig.HealthListen}";
        }
    }
}
