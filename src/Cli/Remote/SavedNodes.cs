using System.Text;
using System.Text.Json.Nodes;
using OpSync.Cli.Commands;
using OpSync.Cli.Configuration;
using OpSync.Cli.Local;
using OpSync.Cli.Output;
using OpSync.Cli.Trials;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;

namespace OpSync.Cli.Remote;

/// <summary>The nodes in the configuration file of the service beside a command. The command changes the file, and waits until
/// the service goes by it.</summary>
internal sealed class SavedNodes(GatewayClient client, string file)
{
    private const int LooksMax = 120;

    /// <summary>A service looks at its configuration every few seconds.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    /// <summary>What <c>nodes add</c> has flags for, besides the name.</summary>
    private static readonly string[] s_flags =
        ["chain", "engine", "jwtSecret", "rpc", "opNode", "driver", "syncMode", "skipSyncStartCheck"];

    /// <summary>The file, if a command may change it unasked; else null.</summary>
    /// <remarks>Flags and variables of the service name nodes by their places in the list: a change of it would mix them
    /// up.</remarks>
    public static async Task<SavedNodes?> FindAsync(GatewayClient client, CancellationToken cancellationToken)
    {
        if (client.ConfigFile is not { } file || SpecialFile.Is(file) || !CanWrite(file)) return null;
        string[] names = [.. FormerConfig.NodesOf(file).Select(static (name, i) => name ?? $"node-{i}")];
        return (await NodesCommand.AllAsync(client, cancellationToken)).All(n => !n.IsConfigured
            || names.Any(name => n.Name == name || n.Name.StartsWith(name + "-", StringComparison.Ordinal)))
            ? new SavedNodes(client, file) : null;
    }

    /// <summary>Adds a node, or changes the one of its name.</summary>
    /// <param name="chain">As it was typed; null if it was not.</param>
    /// <param name="secretFile">As it was typed; null if it was not.</param>
    /// <param name="isAsked">True for <c>--save</c>. Without it, a file that does not take the node is no failure. The entry has
    /// nothing then that the command did not say, and names a copy of the secret: the file that was typed may be a passing
    /// one.</param>
    public async Task<NodeReport> AddAsync(
        NodePostJson post, string? chain, string? secretFile, bool isAsked, CancellationToken cancellationToken)
    {
        NodeReport? former = await LookAsync(post.Name, cancellationToken);
        bool isNamed = FormerConfig.NodesOf(file).Contains(post.Name);
        if (!isAsked && (!CanKeep(post) || (isNamed && former is not { IsConfigured: true })))   // such as the name of a group
            return await client.SendAsync<NodeReport>(HttpMethod.Post, "/v1/nodes", post, cancellationToken);
        NodeReport node = former is { IsConfigured: true } && isNamed
            ? former : await client.SendAsync<NodeReport>(HttpMethod.Post, "/v1/nodes", post, cancellationToken);
        try
        {
            // The former copy stays until the file has taken the entry.
            bool isCopied = secretFile is not null && !isAsked, hasCopy = isCopied && File.Exists(SecretOf(post.Name));
            if (isCopied && !hasCopy) await CopyAsync(post, cancellationToken);
            string? secret = secretFile is null ? null
                : isAsked ? Path.GetFullPath(secretFile) : Path.GetFileName(SecretOf(post.Name));
            JsonObject entry = EntryOf(post, chain, secret);
            await FormerConfig.AddNodeAsync(
                file, entry, cancellationToken, isAsked ? [] : [.. s_flags.Where(s => !entry.ContainsKey(s))]);
            if (hasCopy) await CopyAsync(post, cancellationToken);
        }
        catch (Exception e) when (e is UsageException or IOException or UnauthorizedAccessException && !isAsked && !isNamed)
        {
            if (File.Exists(SecretOf(post.Name))) File.Delete(SecretOf(post.Name));
            Window.Say(e is UsageException ? e.Message : $"The service has the node, but {file} stays as it was: {e.Message}");
            return node;
        }

        NodePostJson whole = isAsked ? post : post with { SyncMode = post.SyncMode ?? SyncModeText.Of(default) };
        if (await UntilAsync(post.Name, n => n is { IsConfigured: true } && Says(n, whole), cancellationToken))
        {
            Window.Say($"It stands in {file}.");
        }
        else if (!isAsked && !isNamed && await HasMistakeAsync(cancellationToken))
        {
            // If the entry is the mistake, the service would refuse its next start.
            await TakeOutAsync(post.Name, cancellationToken);
            Window.Say($"The service has the node, but {file} does not: the service finds a mistake in it.");
        }
        else Window.Say($"The service does not go by {file} yet: 'opsync status' says why.");

        return await LookAsync(post.Name, cancellationToken) ?? node;
    }

    /// <summary>Takes a node out of the file.</summary>
    /// <returns>True if the service has forgotten it for that; false if it has to be told.</returns>
    public async Task<bool> RemoveAsync(string name, CancellationToken cancellationToken)
    {
        if (!FormerConfig.NodesOf(file).Contains(name) || await LookAsync(name, cancellationToken) is null) return false;
        await TakeOutAsync(name, cancellationToken);
        if (await UntilAsync(name, static n => n is not { IsConfigured: true }, cancellationToken))
            return await LookAsync(name, cancellationToken) is null;
        throw new IOException($"{file} does not name it any more, but the service does not go by it: 'opsync status' says why.");
    }

    private async Task TakeOutAsync(string name, CancellationToken cancellationToken)
    {
        await FormerConfig.RemoveNodeAsync(file, name, cancellationToken);
        string secret = SecretOf(name), text = await File.ReadAllTextAsync(file, cancellationToken);
        if (!text.Contains(Path.GetFileName(secret), StringComparison.Ordinal)) File.Delete(secret);   // others may name it too
    }

    /// <summary>True if a node is as it was asked for, as far as its report tells.</summary>
    private static bool Says(NodeReport node, NodePostJson post) =>
        Uri.TryCreate(node.Address, UriKind.Absolute, out Uri? url)
        && url.Authority == new Uri(post.Engine ?? post.OpNode!).Authority
        && (post.SyncMode is null || post.SyncMode == SyncModeText.Of(node.SyncMode));

    private string SecretOf(string name) => $"{file}.{name}.jwt";

    /// <summary>False if a URL has a password, which others could read in the file, or if nobody knows whose the copy of the
    /// secret has to be.</summary>
    private bool CanKeep(NodePostJson post) =>
        !new[] { post.Engine, post.Rpc, post.OpNode }.Any(static u => u?.Contains('@', StringComparison.Ordinal) == true)
        && (post.JwtSecret is null || Directory.Exists(Surroundings.Read(file).DataDir));

    private async Task CopyAsync(NodePostJson post, CancellationToken cancellationToken)
    {
        if (!NodeGrainKey.IsName(post.Name)) throw new UsageException($"'{post.Name}' is no name of a node.");
        string copy = SecretOf(post.Name);
        await NewFile.WriteAsync(
            copy, isForced: true, (stream, ct) => stream.WriteAsync(Encoding.ASCII.GetBytes(post.JwtSecret!), ct).AsTask(),
            cancellationToken, isPrivate: true);
        SpecialFile.GiveToOwnerOf(Surroundings.Read(file).DataDir, copy);   // root may run this for the user of the service
    }

    private async Task<bool> UntilAsync(string name, Func<NodeReport?, bool> isSo, CancellationToken cancellationToken)
    {
        for (int looks = 0; looks < LooksMax; looks++)
        {
            if (isSo(await LookAsync(name, cancellationToken))) return true;
            await Task.Delay(Pause, cancellationToken);
        }

        return false;
    }

    private async Task<NodeReport?> LookAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            return await client.GetAsync<NodeReport>($"/v1/nodes/{Uri.EscapeDataString(name)}", cancellationToken);
        }
        catch (RemoteException e) when (e.IsUnknown)
        {
            return null;
        }
    }

    private async Task<bool> HasMistakeAsync(CancellationToken cancellationToken) =>
        (await client.GetAsync<StatusJson>("/v1/status", cancellationToken)).Verdict is { } verdict
        && verdict.Troubles.Any(static t => t.Code == "configurationMistake");

    private static bool CanWrite(string file)
    {
        try
        {
            File.OpenHandle(file, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete).Dispose();
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>A node as the configuration has it.</summary>
    private static JsonObject EntryOf(NodePostJson post, string? chain, string? secret)
    {
        JsonObject entry = new() { ["name"] = post.Name };
        (string, string?)[] texts =
        [
            ("chain", chain), ("engine", post.Engine), ("jwtSecret", secret), ("rpc", post.Rpc), ("opNode", post.OpNode),
            ("driver", post.Driver), ("syncMode", post.SyncMode),
        ];
        foreach ((string setting, string? text) in texts)
        {
            if (text is not null) entry[setting] = text;
        }

        if (post.SkipSyncStartCheck) entry["skipSyncStartCheck"] = true;
        return entry;
    }
}
