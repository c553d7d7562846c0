using System.CommandLine;
using System.Net;
using System.Net.NetworkInformation;
using OpSync.Cli.Configuration;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;

namespace OpSync.Cli.Commands;

/// <summary><c>opsync health</c>: whether the service of this machine is ready, for whoever can run a command but has no HTTP
/// client, such as the health check of a container.</summary>
internal static class HealthCommand
{
    /// <summary>The service gives itself 3 s to look at a chain and its store.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(8);

    public static Command Create()
    {
        Option<string?> config = Flag.Of<string?>(
            "--config", "FILE", "Configuration file of the service, which says where it listens");
        Option<bool> reads = new("--reads") { Description = "Be content if it answers, also if a store is full or read-only" };
        Option<Role?> role = new("--role")
        {
            Description = "Which one, if there are several on this machine: up, silo or gateway",
            HelpName = "ROLE",
        };
        Command command = new("health", "Say whether the service of this machine is ready: exit code 0 if it is.")
        {
            config, reads, role,
        };
        command.SetAction((parsed, cancellationToken) => RunAsync(
            Surroundings.Read(parsed.GetValue(config)), parsed.GetValue(role),
            parsed.GetValue(reads) ? "/readyz/reads" : "/readyz", cancellationToken));
        return command;
    }

    /// <summary>Of a configuration that is missing or has mistakes, what can be read counts: to explain it is the service's
    /// affair.</summary>
    /// <param name="role">Whom to ask; null for whoever listens.</param>
    private static async Task<int> RunAsync(SettingValues values, Role? role, string path, CancellationToken cancellationToken)
    {
        IPEndPoint[] ofSilo = role is null or Role.Silo ? [OwnService.Reachable(new ClusterValues(values).HealthListen())] : [];
        IReadOnlyList<IPEndPoint> ofGateway = role == Role.Silo ? [] : OwnService.Doors(values);
        Answer? silo = await AskAsync(ofSilo, path, cancellationToken);

        // What is wrong on another machine, or with another program, must not have a silo restarted.
        if (silo is not null) ofGateway = [.. ofGateway.Where(IsHere)];
        Answer? gateway = await AskAsync(ofGateway, path, cancellationToken);
        Answer?[] answers = [silo, silo is not null && gateway?.Status == HttpStatusCode.NotFound ? null : gateway];
        Answer told = answers.OfType<Answer>().OrderBy(static a => a.IsWell).FirstOrDefault()
            ?? throw new IOException($"No service listens on {string.Join(" or ", ofSilo.Concat(ofGateway))}.");
        await Console.Out.WriteLineAsync(Window.Clean(told.Text));

        // All roles share one configuration, so it does not tell whether a gateway belongs on the machine of a silo.
        if (role is null && answers is [not null, null] && ofGateway.Count > 0)
        {
            await Console.Error.WriteLineAsync(
                $"This is the answer of a silo. No gateway listens on {string.Join(" or ", ofGateway)}: "
                    + "if one should, ask with --role gateway.");
        }

        return told.IsWell ? ExitCode.Done : ExitCode.Failed;
    }

    /// <summary>Asks the first that listens; null if none does.</summary>
    private static async Task<Answer?> AskAsync(IReadOnlyList<IPEndPoint> doors, string path, CancellationToken cancellationToken)
    {
        using HttpClient http = new() { Timeout = Timeout, MaxResponseContentBufferSize = 1 << 20 };
        foreach (IPEndPoint door in doors)
        {
            try
            {
                using HttpResponseMessage answer = await http.GetAsync(new Uri($"http://{door}{path}"), cancellationToken);
                return new Answer(answer.StatusCode, await answer.Content.ReadAsStringAsync(cancellationToken));
            }
            catch (HttpRequestException e) when (e.HttpRequestError == HttpRequestError.ConnectionError)
            {
                // Nobody listens there: the service has another role.
            }
            catch (OperationCanceledException e) when (e.InnerException is TimeoutException)
            {
                throw new TimeoutException($"What listens on {door} did not answer within {Timeout.TotalSeconds:0} s.", e);
            }
        }

        return null;
    }

    private static bool IsHere(IPEndPoint door) => IPAddress.IsLoopback(door.Address) || NetworkInterface
        .GetAllNetworkInterfaces().SelectMany(static n => n.GetIPProperties().UnicastAddresses)
        .Any(a => a.Address.Equals(door.Address));

    private sealed record Answer(HttpStatusCode Status, string Text)
    {
        public bool IsWell => (int)Status is >= 200 and < 300;
    }
}
