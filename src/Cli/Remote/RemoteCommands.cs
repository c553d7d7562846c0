using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Gateway.Json;

namespace OpSync.Cli.Remote;

/// <summary>What commands on the things of a running service have in common.</summary>
/// <param name="path">Where they are, for instance <c>/v1/peers</c>.</param>
/// <param name="idOf">The id of one, which may be cut short; null for those that have names.</param>
/// <param name="nameOf">The name of one that has a name.</param>
internal sealed class RemoteCommands<T>(
    RemoteOptions remote, string resourceName, string path, Action<IReadOnlyList<T>> print, Func<T, string>? idOf = null,
    Func<T, string>? nameOf = null)
    where T : class
{
    /// <summary>A shell waits so long for the names that can stand there.</summary>
    private const double SuggestSeconds = 1;

    /// <summary>As many as the gateway gives at a time.</summary>
    private const int PageSize = 200;

    private readonly Option<string?> _chain = Flag.Of<string?>("--chain", "CHAIN", "Name or id of a chain; all without it");

    /// <summary>Lists others than usual, by a filter of the gateway; null where there are none.</summary>
    public (Option<bool> Flag, string Filter)? Others { get; init; }

    /// <summary>The commands on these things. Without a verb, they are listed.</summary>
    public Command Group(string name, string description, Command list, params IEnumerable<Command> others)
    {
        Command group = new(name, description) { list };
        foreach (Command other in others) group.Subcommands.Add(other);
        return Listing(group, hasChains: true);
    }

    /// <summary><c>list</c>: all of them, of one chain or of every chain.</summary>
    public Command List(string description, string name = "list", bool hasChains = true) =>
        Listing(new Command(name, description), hasChains);

    /// <summary>A command on one of them, which answers how it stands then.</summary>
    /// <param name="suffix">What follows the id in its path.</param>
    /// <param name="more">Prints what the table leaves out.</param>
    public Command One(string name, string description, HttpMethod method, string suffix, Action<T>? more = null)
    {
        Argument<string> id = Id();
        return new Command(name, description) { id }.WithRemoteAction(remote, async (parsed, client, isJson, cancellationToken) =>
        {
            T one = await FindAsync(client, parsed.GetValue(id)!, found => SendAsync(
                client, method, $"/{Uri.EscapeDataString(found)}{suffix}", null, isJson, cancellationToken), cancellationToken);
            if (!isJson) more?.Invoke(one);
        });
    }

    /// <summary><c>remove</c>: forgets some of them, one after the other.</summary>
    /// <param name="first">May remove one in another way; true if it has.</param>
    public Command Remove(string description, Func<GatewayClient, string, CancellationToken, Task<bool>>? first = null)
    {
        Argument<string[]> ids = Names();
        ids.Arity = ArgumentArity.OneOrMore;
        return new Command("remove", description) { ids }.WithRemoteAction(remote, async (parsed, client, isJson, cancellationToken) =>
        {
            foreach (string id in parsed.GetValue(ids)!.Distinct())
            {
                if (first is not null && await first(client, id, cancellationToken))
                {
                    await PrintRemovedAsync(id, "Forgotten", isJson);
                    continue;
                }

                await FindAsync(client, id, async found =>
                {
                    await DeleteAsync(client, "/" + Uri.EscapeDataString(found), found, "Forgotten", isJson, cancellationToken);
                    return true;
                }, cancellationToken);
            }
        });
    }

    /// <summary>The argument that names one of them.</summary>
    public Argument<string> Id()
    {
        Argument<string> id = new("id")
        {
            Description = idOf is null
                ? $"Name of the {resourceName}" : $"Id of the {resourceName}, or as much of its beginning as no other one has",
        };
        if ((nameOf ?? idOf) is { } selector) id.CompletionSources.Add(context => Suggest(context.ParseResult, selector));
        return id;
    }

    /// <summary>An argument that names some of them.</summary>
    public Argument<string[]> Names()
    {
        Argument<string[]> names = new("id")
        {
            Description = idOf is null
                ? $"Names of {resourceName}s" : $"Ids of {resourceName}s, or as much of the beginning of each as no other one has",
            Arity = ArgumentArity.ZeroOrMore,
        };
        if ((nameOf ?? idOf) is { } selector) names.CompletionSources.Add(context => Suggest(context.ParseResult, selector));
        return names;
    }

    /// <summary>What a shell may offer; nothing where the service does not answer at once.</summary>
    private IEnumerable<string> Suggest(ParseResult parsed, Func<T, string> selector)
    {
        try
        {
            using GatewayClient client = remote.Connect(parsed, SuggestSeconds);
            return [.. Task.Run(() => AllAsync(client, null, CancellationToken.None)).GetAwaiter().GetResult().Select(selector)];
        }
        catch (Exception e) when (!ExitCode.IsFault(e))
        {
            return [];
        }
    }

    /// <summary>Does something with the one that is named, by its whole id or by the beginning of it.</summary>
    /// <param name="named">What was typed. It is tried as it is first: most ids are copied.</param>
    public async Task<TResult> FindAsync<TResult>(
        GatewayClient client, string named, Func<string, Task<TResult>> act, CancellationToken cancellationToken)
    {
        try
        {
            return await act(named);
        }
        catch (RemoteException e) when (e.IsUnknown && idOf is not null)
        {
            string? found = ShortId.Find(named, (await AllAsync(client, null, cancellationToken)).Select(idOf));
            if (found is null || found == named) throw;
            return await act(found);
        }
    }

    /// <summary>All of them.</summary>
    /// <param name="others">What makes the gateway list others, or nothing.</param>
    public async Task<IReadOnlyList<T>> AllAsync(
        GatewayClient client, string? chain, CancellationToken cancellationToken, string others = "")
    {
        string filter = others + (chain is null ? "" : "&chain=" + Uri.EscapeDataString(chain));
        List<T> all = [];
        for (string? cursor = ""; cursor is not null;)
        {
            string from = cursor.Length > 0 ? "&cursor=" + Uri.EscapeDataString(cursor) : "";
            PageJson<T> page = await client.GetAsync<PageJson<T>>($"{path}?limit={PageSize}{filter}{from}", cancellationToken);
            all.AddRange(page.Items);
            cursor = page.Next;
        }

        return all;
    }

    /// <summary>Sends a request that answers how one of them stands, and prints that.</summary>
    /// <param name="suffix">What follows the path of all.</param>
    public async Task<T> SendAsync(
        GatewayClient client, HttpMethod method, string suffix, object? body, bool isJson, CancellationToken cancellationToken)
    {
        T one = await client.SendAsync<T>(method, path + suffix, body, cancellationToken);
        if (isJson) await Console.Out.WriteLineAsync(GatewayClient.ToJson(one));
        else print([one]);
        return one;
    }

    /// <summary>Deletes one of them, and says so.</summary>
    /// <param name="suffix">What follows the path of all.</param>
    /// <param name="done">What has become of it, in a word.</param>
    public async Task DeleteAsync(
        GatewayClient client, string suffix, string id, string done, bool isJson, CancellationToken cancellationToken)
    {
        await client.SendAsync(HttpMethod.Delete, path + suffix, null, cancellationToken);
        await PrintRemovedAsync(id, done, isJson);
    }

    private async Task PrintRemovedAsync(string id, string done, bool isJson)
    {
        GoneJson gone = new() { Kind = resourceName, Id = id };
        await Console.Out.WriteLineAsync(isJson ? GatewayClient.ToJson(gone) : $"{done}: {id}");
    }

    private Command Listing(Command command, bool hasChains)
    {
        if (hasChains) command.Options.Add(_chain);
        if (Others is { Flag: { } flag }) command.Options.Add(flag);
        return command.WithRemoteAction(remote, async (parsed, client, isJson, cancellationToken) =>
        {
            string others = Others is { } o && parsed.GetValue(o.Flag) ? o.Filter : "";
            IReadOnlyList<T> all = await AllAsync(
                client, hasChains ? parsed.GetValue(_chain) : null, cancellationToken, others);
            if (isJson) await Console.Out.WriteLineAsync(GatewayClient.ToJson(new PageJson<T>([.. all], null)));
            else if (all.Count > 0 || Terminal.Width is null) print(all);
            else Terminal.WriteError($"There is no {resourceName}.");
        });
    }
}
