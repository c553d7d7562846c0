using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Contracts.Nodes;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Reload;
using OpSync.Storage;
using OpSync.Storage.Postgres;

namespace OpSync.Cli.Config;

/// <summary>Updates an existing configuration file, preserving settings that the command does not change.</summary>
internal static class ExistingConfig
{
    /// <summary>Maximum retries to acquire the lock held by other commands that edit the file.</summary>
    private const int LockRetriesMax = 600;

    private static readonly string[] Lists = ["source", "peers", "endpoints"];

    private static readonly TimeSpan LockRetryDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>Returns the backup path for a replaced file.</summary>
    public static string BackupOf(string file) => file + ".bak";

    /// <summary>Merges the results of <c>opsync init</c> into an existing configuration.</summary>
    /// <param name="file">The existing file. Chains are matched by ID and nodes by URL.</param>
    /// <param name="made">The newly generated configuration.</param>
    /// <param name="hasDataDir">True if the operator specified the data directory.</param>
    /// <param name="hasSource">True if the operator specified a trusted source, which then replaces the existing ones.</param>
    /// <exception cref="JsonException">The existing file is not valid JSON.</exception>
    public static string Merge(string file, string made, bool hasDataDir, bool hasSource)
    {
        if (!TextFile.TryRead(file, out ReadOnlyMemory<byte> text, out string? error))
            throw new CommandFailedException($"'{file}' {error}.");
        if (JsonMerge.Parse(text.Span) is not JsonObject previous)
            throw new JsonException("The configuration is not a JSON object.");
        JsonObject wanted = JsonNode.Parse(made)!.AsObject();
        if (!hasDataDir && previous.ContainsKey("dataDir")) wanted.Remove("dataDir");
        if (previous["p2p"] is JsonObject network && network.ContainsKey("discovery")) wanted.Remove("p2p");
        string directory = Path.GetDirectoryName(Path.GetFullPath(file))!;
        JsonObject[] chains = Entries(previous, "chains");
        foreach (JsonObject chain in Entries(wanted, "chains"))
        {
            if (Array.Find(chains, c => IsSameChain(c, chain, directory)) is not { } known) continue;
            MergeChain(known, chain, Entries(wanted, "nodes"), hasSource);
        }

        KeepNodeNames(Entries(previous, "nodes"), Entries(wanted, "nodes"));
        return JsonMerge.Apply(text, wanted, (known, entry) => UrlOf(known) is not null
            ? IsSameNode(known, entry) : UrlOf(entry) is null && IsSameChain(known, entry, directory));
    }

    /// <summary>Adapts a generated chain, and the generated nodes that refer to it, to the chain's existing entry.</summary>
    private static void MergeChain(JsonObject known, JsonObject chain, JsonObject[] nodes, bool hasSource)
    {
        if (NameOf(known) is { } name && NameOf(chain) is { } generated)
        {
            foreach (JsonObject node in nodes.Where(n => Text(n, "chain") == generated)) node["chain"] = name;
        }

        // Keep the existing source of the chain's rules, and its name, which other settings may reference.
        if (known.ContainsKey("network")) chain.Remove("rollup");
        if (known.ContainsKey("rollup")) chain.Remove("network");
        if (known.ContainsKey("name") || known.ContainsKey("network")) chain.Remove("name");
        if (known["follow"] is JsonObject follow && follow.ContainsKey("finality")) chain.Remove("follow");
        foreach (string list in Lists.Where(l => chain.ContainsKey(l) && !(l == "source" && hasSource)))
        {
            // A gateway's URL with a new token replaces the one with the old token.
            string[] added = [.. Texts(chain[list])];
            IEnumerable<string> kept = Texts(known[list]).Select(t => Array.Find(added, a => GatewayUrl.IsSameRoute(a, t)) ?? t);
            string[] all = [.. kept.Union(added)];
            chain[list] = all is [var only] && list == "source" ? only
                : new JsonArray([.. all.Select(static t => JsonValue.Create(t))]);
        }
    }

    private static string? NameOf(JsonObject chain) => Text(chain, "name") ?? Text(chain, "network")?.Replace('_', '-');

    /// <summary>Gives each generated node the name of the existing node with its URL, or else an unused name.</summary>
    private static void KeepNodeNames(JsonObject[] nodes, JsonObject[] generated)
    {
        HashSet<string> taken = [.. nodes.Select(static n => Text(n, "name")).OfType<string>()];
        foreach (JsonObject node in generated)
        {
            if (Array.Find(nodes, n => IsSameNode(n, node)) is { } known)
            {
                if (known.ContainsKey("name")) node["name"] = Text(known, "name");
                else node.Remove("name");

                // Observe mode was requested. Any other generated value is only inferred.
                bool isRequested = Text(node, "driver") == NodeSetup.Observe && Text(known, "driver") != NodeSetup.Supernode;
                if (known.ContainsKey("driver") && !isRequested) node.Remove("driver");
                continue;
            }

            string first = Text(node, "name")!;
            string name = first;
            for (int i = 2; !taken.Add(name); i++) name = $"{first}-{i}";
            node["name"] = name;
        }
    }

    /// <summary>Returns a setting of a chain as it is written in the file, or null.</summary>
    public static string? ChainSetting(string file, ulong chainId, string setting) =>
        Array.Find(
            EntriesOf(file, "chains"), c => IdOf(c, Path.GetDirectoryName(Path.GetFullPath(file))!) == chainId) is { } chain
            && Texts(chain[setting]).Any() && chain[setting]?.ToString() is { Length: > 0 } text ? text : null;

    /// <summary>Returns the names of the nodes and groups in list order, with null for an unnamed entry.</summary>
    public static string?[] NodesOf(string file)
    {
        try
        {
            return TextFile.TryRead(file, out ReadOnlyMemory<byte> text, out _) ? NodesOf(text) : [];
        }
        catch (JsonException)
        {
            return [];
        }
    }

    /// <summary>Returns the entry of a node or group, or null.</summary>
    public static JsonObject? NodeOf(string file, string name) =>
        Array.Find(EntriesOf(file, "nodes"), n => Text(n, "name") == name);

    /// <summary>Adds a node to a configuration, or updates the node with the same name.</summary>
    /// <param name="node">The settings to write. Other settings are preserved.</param>
    /// <param name="dropped">Settings to remove.</param>
    /// <exception cref="UsageException">The file could not be changed.</exception>
    public static Task AddNodeAsync(
        string file, JsonObject node, CancellationToken cancellationToken, params string[] dropped) => ChangeAsync(
        file, text =>
        {
            int at = Array.IndexOf(NodesOf(text), Text(node, "name"));
            foreach (string setting in dropped) text = Encoding.UTF8.GetBytes(JsonMerge.Remove(text, "nodes", at, setting));
            return JsonMerge.Apply(text, new JsonObject { ["nodes"] = new JsonArray(node) },
                static (known, entry) => Text(known, "name") == Text(entry, "name"));
        }, cancellationToken);

    /// <summary>Removes a node from a configuration.</summary>
    /// <param name="hasBackup">True if this command has already backed up the original file.</param>
    /// <exception cref="UsageException">The file could not be changed.</exception>
    public static Task RemoveNodeAsync(
        string file, string name, CancellationToken cancellationToken, bool hasBackup = false) => ChangeAsync(
        file, text =>
        {
            string?[] names = NodesOf(text);
            int at = Array.IndexOf(names, name);
            return at >= 0 && names[at..].Contains(null)
                ? throw new CommandFailedException(
                    "a later node has no name, and its default name would change. Set its name first.")
                : JsonMerge.Remove(text, "nodes", at);
        }, cancellationToken, hasBackup);

    private static string?[] NodesOf(ReadOnlyMemory<byte> text) =>
        JsonMerge.Parse(text.Span) is JsonObject all && all["nodes"] is JsonArray nodes
            ? [.. nodes.Select(static n => n is JsonObject node ? Text(node, "name") : null)] : [];

    private static async Task ChangeAsync(
        string file, Func<ReadOnlyMemory<byte>, string> change, CancellationToken cancellationToken, bool hasBackup = false)
    {
        try
        {
            await using FileStream lockFile = await AcquireLockAsync(file, cancellationToken);
            if (!TextFile.TryRead(file, out ReadOnlyMemory<byte> text, out string? error))
                throw new CommandFailedException($"the file {error}.");
            string changed = change(text);

            // Reject new errors: the service would keep running but fail its next start. Ignore indices, since entries may have
            // moved.
            ConfigProblem[] added = [.. FindErrors(file, Encoding.UTF8.GetBytes(changed)).ExceptBy(
                FindErrors(file, text).Select(KindOf), KindOf)];
            if (added.Length > 0)
                throw new CommandFailedException($"the result would be invalid. {string.Join<ConfigProblem>(' ', added)}");
            if (hasBackup) Overwrite(file, Encoding.UTF8.GetBytes(changed));
            else await ReplaceAsync(file, changed, cancellationToken);
        }
        catch (Exception e) when (e is CommandFailedException or IOException or UnauthorizedAccessException or JsonException)
        {
            throw new UsageException($"Cannot update {file}: {e.Message}");
        }

        static (string, string) KindOf(ConfigProblem problem) => (Setting.Generic(problem.Path), problem.Text);
    }

    /// <summary>
    /// Replaces a configuration and keeps a backup. Writes in place, to preserve the service user's access and any container
    /// mount.
    /// </summary>
    public static async Task ReplaceAsync(string file, string text, CancellationToken cancellationToken)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(text);
        if (File.Exists(file))
        {
            File.Copy(file, BackupOf(file), overwrite: true);
            using (FileStream copy = File.OpenRead(BackupOf(file))) DiskSync.Flush(copy);
            Overwrite(file, bytes);
            return;
        }

        await OpSync.Cli.Output.NewFile.WriteAsync(
            file, isForced: true, (stream, ct) => stream.WriteAsync(bytes, ct).AsTask(), cancellationToken,
            isPrivate: true);   // URLs may contain passwords
    }

    /// <summary>
    /// Describes how a running service will apply the new configuration. Returns null if no service is running.
    /// </summary>
    public static async Task<string?> DescribeReloadAsync(string file, CancellationToken cancellationToken)
    {
        if (!File.Exists(BackupOf(file)) || ParseConfig(file) is not { } now) return null;
        bool isRunning = now.Postgres is { } database
            ? await PostgresSchemaLock.IsTakenAsync(database, cancellationToken) : StateDirectory.IsInUse(now.DataDir);
        if (!isRunning) return null;
        IReadOnlyList<string> restart =
            ParseConfig(BackupOf(file)) is { } previous ? ConfigDiff.Find(previous, previous, now).Restart : [];
        return "The running service reloads it within seconds"
            + (restart.Count == 0 ? "." : $". These changes require a restart: {string.Join(", ", restart)}.");
    }

    /// <summary>
    /// Acquires a lock file. Scripts add nodes in parallel, and each command must see the previous one's changes.
    /// </summary>
    /// <remarks>Locking the configuration file itself would prevent the service from reading it.</remarks>
    private static async Task<FileStream> AcquireLockAsync(string file, CancellationToken cancellationToken)
    {
        for (int retries = 0; ; retries++)
        {
            try
            {
                return new FileStream(
                    file + ".by-opsync.lock", FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, 1,
                    FileOptions.DeleteOnClose);
            }
            catch (IOException e) when (IsLocked(e) && retries < LockRetriesMax)
            {
                await Task.Delay(LockRetryDelay, cancellationToken);
            }
        }

        // EWOULDBLOCK of Linux and of macOS, and the sharing violation of Windows.
        static bool IsLocked(IOException e) => e.HResult is 11 or 35 or unchecked((int)0x8007_0020);
    }

    /// <summary>Returns the errors that the file would have with this content.</summary>
    private static List<ConfigProblem> FindErrors(string file, ReadOnlyMemory<byte> text) => TextFile.ReadWithOverrides(
        new Dictionary<string, ReadOnlyMemory<byte>> { [file] = text }, List<ConfigProblem> () =>
        {
            SettingValues values = new();
            values.AddFile(file);
            new ServiceConfigParser(values, Role.Up).Parse();
            return values.Problems;
        });

    /// <summary>Overwrites a file, first extending it with spaces so that a full disk leaves the old content intact.</summary>
    private static void Overwrite(string file, byte[] bytes)
    {
        using FileStream stream = new(file, FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete, 0);
        long length = stream.Seek(0, SeekOrigin.End);
        try
        {
            stream.Write(Encoding.UTF8.GetBytes(new string(' ', (int)Math.Max(0, bytes.Length - length))));
        }
        catch (IOException)
        {
            stream.SetLength(length);
            throw;
        }

        stream.Position = 0;
        stream.Write(bytes);
        stream.SetLength(bytes.Length);
        DiskSync.Flush(stream);
    }

    /// <summary>Returns null if the file is invalid.</summary>
    public static ServiceConfig? ParseConfig(string file)
    {
        SettingValues values = new();
        values.AddFile(file);
        return new ServiceConfigParser(values, Role.Up).Parse();
    }

    private static bool IsSameChain(JsonObject known, JsonObject chain, string directory) =>
        IdOf(known, directory) is { } id && id == IdOf(chain, directory);

    private static ulong? IdOf(JsonObject chain, string directory)
    {
        try
        {
            string? rollup = Text(chain, "rollup");
            return ValueParser.Chain(
                Text(chain, "network"), rollup is null ? null : Expansion.FullPath(rollup, directory)).ChainId;
        }
        catch (UsageException)
        {
            return null;
        }
    }

    /// <summary>Returns the entries of a list in a file; none if the file is missing or invalid.</summary>
    private static JsonObject[] EntriesOf(string file, string list)
    {
        try
        {
            return TextFile.TryRead(file, out ReadOnlyMemory<byte> text, out _) && JsonMerge.Parse(text.Span) is JsonObject all
                ? Entries(all, list) : [];
        }
        catch (JsonException)
        {
            return [];
        }
    }

    /// <summary>An observed client may have no Engine API, in which case its JSON-RPC URL identifies it.</summary>
    private static bool IsSameNode(JsonObject one, JsonObject other) => UrlOf(one) == UrlOf(other)
        || (one.ContainsKey("engine") != other.ContainsKey("engine") && Text(one, "rpc") is { } rpc && rpc == Text(other, "rpc"));

    private static string? UrlOf(JsonObject node) =>
        (Text(node, "engine") ?? Text(node, "opNode") ?? Text(node, "rpc")) is { } text
        && Uri.TryCreate(text, UriKind.Absolute, out Uri? url)
            ? url.AbsoluteUri : null;

    private static JsonObject[] Entries(JsonObject json, string list) =>
        json[list] is JsonArray all ? [.. all.OfType<JsonObject>()] : [];

    private static string? Text(JsonObject json, string name) =>
        json[name] is JsonValue value && value.TryGetValue(out string? text) ? text : null;

    private static IEnumerable<string> Texts(JsonNode? value) => value switch
    {
        JsonArray list => list.OfType<JsonValue>().Select(static v => v.ToString()),
        JsonValue text => ValueParser.Items([text.ToString()]),
        _ => [],
    };
}
