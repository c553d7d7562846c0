using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Config;

/// <c>opsync config check</c>: validates a configuration and reports all errors together.
internal static class ConfigCommand
{
    public static Command Create()
    {
        UpOptions options = new();
        Option<Role> role = new("--role")
        {
            Description = "Who will read it: up, silo or gateway; what that one does not use is not looked at",
            HelpName = "ROLE",
            DefaultValueFactory = _ => Role.Up
        };
        Command check = new("check", "Check a configuration and explain every mistake.") { role };
        options.AddTo(check);
        check.SetAction(async parsed =>
        {
            SettingValues values = options.Read(parsed);
            if (values.Note is { } note) Terminal.WriteError(note);
            ServiceConfig? plan = new ServiceConfigParser(values, parsed.GetValue(role)).Parse();
            foreach (ConfigProblem warning in values.Warnings) Terminal.WriteError($"warning: {warning}");
            foreach (string problem in values.FormatErrors()) Terminal.WriteError(problem);
            if (plan is null) return ExitCode.Usage;
            foreach (string line in Describe(plan)) await Console.Out.WriteLineAsync(line);
            return ExitCode.Done;
        });
        return new Command("config", "The configuration of 'opsync up', 'silo' and 'gateway'.") { check };
    }

    /// <summary>Summarizes the resolved configuration, one line per component.</summary>
    private static IEnumerable<string> Describe(ServiceConfig plan)
    {
        foreach (ChainConfig chain in plan.Chains)
        {
            yield return $"chain {chain.Spec.ChainId} '{chain.Name}': {chain.Peers.Count} peers, {chain.Anchors.Count} anchors, "
                + $"blocks in {(plan.Postgres is null ? chain.DataDir : "PostgreSQL")}";
        }

        if (plan.Gateway is { } gateway)
        {
            yield return $"http on {string.Join(", ", gateway.Listen)}: " + (gateway.HasCredentials
                ? $"{gateway.Tokens.Count} tokens{(gateway.JwtSecret is null ? "" : " and a JWT secret")}, "
                    + $"reads {(gateway.OpenRead ? "are open" : "need a token")}"
                : "no token, so only this machine is answered, and every program on it may do everything");
        }

        if (plan.Role != Role.Gateway)
        {
            string listen = plan.Silo.Listen.Count == 0 ? "no address" : string.Join(", ", plan.Silo.Listen);
            yield return $"libp2p on {listen}"
                + (plan.Silo.Network.ClientListen is { } own ? $", execution clients on {own}" : "");
        }

        if (plan.Silo.Cluster is not { } cluster) yield break;
        yield return $"cluster '{cluster.ClusterId}' of service "
            + $"'{cluster.ServiceId}'{(cluster.FastFailover ? ", fast failover" : "")}";
        if (plan.Role == Role.Silo)
        {
            yield return $"silo '{cluster.SiloName}' at {cluster.Address?.ToString() ?? "this host's address"}, "
                + $"ports {cluster.SiloPort} and {cluster.GatewayPort}, identity {plan.KeyFile}, health on {plan.HealthListen}";
        }
    }
}
