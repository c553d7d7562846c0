using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Gateway.Json;

namespace OpSync.Cli.Remote;

/// <summary>Builds the common commands for a resource collection of a running service.</summary>
/// <param name="path">The collection's route, for example <c>/v1/peers</c>.</param>
/// <param name="idOf">Returns an item's ID, which may be abbreviated; null for named items.</param>
/// <param name="nameOf">Returns the name of a named item.</param>
internal sealed class RemoteCommands<T>(
    RemoteOptions remote, string resourceName, string path, Action<IReadOnlyList<T>> print, Func<T, string>? idOf = null,
    Func<T, string>? nameOf = null)
    where T : class
{
    /// <summary>Timeout for fetching shell completions.</summary>
    private const double SuggestSeconds = 1;

    /// <summary>The gateway's maximum page size.</summary>
    private const int PageSize = 200;

    private readonly Option<string?> _chain = Flag.Of<string?>("--chain", "CHAIN", "Name or ID of a chain (default: all)");

    /// <summary>An optional flag that adds a query filter to list a different set of items.</summary>
    public (Option<bool> Flag, string Filter)? Others { get; init; }

    /// <summary>Creates the command group. Without a subcommand, it lists the items.</summary>
    public Command Group(string name, string description, Command list, params IEnumerable<Command> others)
    {
        Command group = new(name, description) { list };
        foreach (Command other in others) group.Subcommands.Add(other);
        return Listing(group, hasChains: true);
    }

    /// <c>list</c>: lists the items of one chain or of all chains.
    public Command List(string description, string name = "list", bool hasChains = true) =>
        Listing(new Command(name, description), hasChains);

    /// <summary>Creates a command that acts on one item and prints its resulting status.</summary>
    /// <param name="suffix">The path suffix after the ID.</param>
    /// <param name="more">Prints details that the table omits.</param>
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

    /// <c>remove</c>: removes the specified items in sequence.
    /// <param name="first">Tried first for each item; returns true if it removed the item.</param>
    /// <param name="done">The verb for the confirmation.</param>
    /// <param name="explainKept">Describes an item that the service still has afterward; null if it never keeps one.</param>
    public Command Remove(
        string description, Func<GatewayClient, string, CancellationToken, Task<bool>>? first = null, string name = "remove",
        string done = "Removed", Func<T, string>? explainKept = null)
    {
        Argument<string[]> ids = Names();
        ids.Arity = ArgumentArity.OneOrMore;
        return new Command(name, description) { ids }
            .WithRemoteAction(remote, async (parsed, client, isJson, cancellationToken) =>
            {
                Queue<string> pending = new(parsed.GetValue(ids)!.Distinct());
                try
                {
                    while (pending.TryDequeue(out string? id)) await RemoveAsync(client, id, isJson, cancellationToken);
                }
                finally
                {
                    if (pending.Count > 0) Terminal.WriteError($"Skipped because of an error: {string.Join(", ", pending)}.");
                }
            });

        async Task RemoveAsync(GatewayClient client, string id, bool isJson, CancellationToken cancellationToken)
        {
            if (first is not null && await first(client, id, cancellationToken))
            {
                await PrintRemovedAsync(id, done, isJson);
                return;
            }

            await FindAsync(client, id, async found =>
            {
                string item = $"{path}/{Uri.EscapeDataString(found)}";
                await client.SendAsync(HttpMethod.Delete, item, null, cancellationToken);
                if (!isJson && explainKept is not null && await client.FindAsync<T>(item, cancellationToken) is { } kept)
                    await Console.Out.WriteLineAsync(explainKept(kept));
                else
                    await PrintRemovedAsync(found, done, isJson);
                return true;
            }, cancellationToken);
        }
    }

    /// <summary>Creates the argument that selects one item.</summary>
    public Argument<string> Id()
    {
        Argument<string> id = new("id")
        {
            HelpName = "id",   // otherwise the help lists all completions
            Description = idOf is null
                ? $"Name of the {resourceName}" : $"ID of the {resourceName}, or a unique prefix of it",
        };
        if ((nameOf ?? idOf) is { } selector) id.CompletionSources.Add(context => Suggest(context.ParseResult, selector));
        return id;
    }

    /// <summary>Creates the argument that selects several items.</summary>
    public Argument<string[]> Names()
    {
        Argument<string[]> names = new("id")
        {
            HelpName = "id",
            Description = idOf is null
                ? $"Names of {resourceName}s"
                : $"IDs of {resourceName}s, or unique prefixes of them",
            Arity = ArgumentArity.ZeroOrMore,
        };
        if ((nameOf ?? idOf) is { } selector) names.CompletionSources.Add(context => Suggest(context.ParseResult, selector));
        return names;
    }

    /// <summary>Returns shell completions, or none if the service does not respond promptly.</summary>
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

    /// <summary>Runs an action on the item with a given ID or ID prefix.</summary>
    /// <param name="named">The user's input. It is first tried as a full ID, since most IDs are pasted.</param>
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

    /// <summary>Fetches all pages of the collection.</summary>
    /// <param name="others">An additional query filter, or empty.</param>
    public async Task<IReadOnlyList<T>> AllAsync(
        GatewayClient client, string? chain, CancellationToken cancellationToken, string others = "") =>
        (await JoinPagesAsync(client, chain, others, cancellationToken)).Items;

    /// <summary>Fetches and prints all pages of the collection.</summary>
    /// <param name="others">An additional query filter, or empty.</param>
    public async Task PrintAllAsync(
        GatewayClient client, string? chain, string others, bool isJson, CancellationToken cancellationToken)
    {
        PageJson<T> all = await JoinPagesAsync(client, chain, others, cancellationToken);
        if (isJson) await Console.Out.WriteLineAsync(GatewayClient.ToJson(all), CancellationToken.None);
        else if (all.Items.Length > 0 || Terminal.Width is null) print(all.Items);
        else Terminal.WriteError($"No {resourceName}s found.");
    }

    private async Task<PageJson<T>> JoinPagesAsync(
        GatewayClient client, string? chain, string others, CancellationToken cancellationToken)
    {
        string filter = others + (chain is null ? "" : "&chain=" + Uri.EscapeDataString(chain));
        List<T> all = [];
        bool isCounted = false;
        for (string? cursor = ""; cursor is not null;)
        {
            string from = cursor.Length > 0 ? "&cursor=" + Uri.EscapeDataString(cursor) : "";
            PageJson<T> page = await client.GetAsync<PageJson<T>>($"{path}?limit={PageSize}{filter}{from}", cancellationToken);
            all.AddRange(page.Items);
            isCounted = page.Total is not null;
            cursor = page.Next;
        }

        return new PageJson<T>([.. all], Next: null) { Total = isCounted ? all.Count : null };
    }

    /// <summary>Sends a request that returns one item, and prints the item.</summary>
    /// <param name="suffix">The suffix after the collection's route.</param>
    public async Task<T> SendAsync(
        GatewayClient client, HttpMethod method, string suffix, object? body, bool isJson, CancellationToken cancellationToken)
    {
        T one = await client.SendAsync<T>(method, path + suffix, body, cancellationToken);
        if (isJson) await Console.Out.WriteLineAsync(GatewayClient.ToJson(one), CancellationToken.None);
        else print([one]);
        return one;
    }

    /// <summary>Deletes one item and prints a confirmation.</summary>
    /// <param name="suffix">The suffix after the collection's route.</param>
    /// <param name="done">The verb for the confirmation.</param>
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
            await PrintAllAsync(client, hasChains ? parsed.GetValue(_chain) : null, others, isJson, cancellationToken);
        });
    }
}
