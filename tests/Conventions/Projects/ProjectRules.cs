using System.Text.RegularExpressions;
using System.Xml.Linq;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using OpSync.Conventions.Sources;

namespace OpSync.Conventions.Projects;

/// <summary>Checks the allowed project references, and that the solution lists every project.</summary>
internal static partial class ProjectRules
{
    /// <summary>The grain API.</summary>
    public const string Orleans = "Orleans";

    /// <summary>The core and the projects below it. None of them references a module.</summary>
    private static readonly string[] Core =
        ["Silo", "Grains", "Sync", "Contracts", "Storage", "Libp2p", "Devp2p", "Model", "Codec", Orleans];

    private static readonly string[] Modules = ["Modules.Heads", "Modules.State", "Modules.Fleet", "Modules.Health"];

    /// <summary>Allowed references. Adding one is a design decision that needs an ADR first.</summary>
    private static readonly Dictionary<string, string[]> Arrows = new()
    {
        ["Codec"] = [],
        ["Client"] = [],
        ["Model"] = ["Codec"],
        ["Sync"] = ["Model", "Codec"],
        ["Libp2p"] = ["Codec"],
        ["Devp2p"] = ["Codec"],
        ["Contracts"] = ["Model", "Codec", Orleans],
        ["Grains"] = ["Contracts", "Sync", "Model", "Codec", Orleans],
        ["Storage"] = ["Sync", "Model", "Codec", Orleans],
        ["Silo"] = ["Codec", "Model", "Sync", "Libp2p", "Devp2p", "Storage", "Contracts", "Grains", Orleans],
        ["Modules.Heads"] = Core,
        ["Modules.State"] = [.. Core, "Modules.Heads"],
        ["Modules.Fleet"] = [.. Core, "Modules.Heads", "Modules.State"],
        ["Modules.Health"] = [.. Core, "Modules.Heads", "Modules.State", "Modules.Fleet"],
        ["Gateway"] = ["Contracts", "Model", "Codec", Orleans],
        ["Hosting"] = [.. Core, .. Modules, "Gateway"],
        ["Demo"] = [.. Core, "Hosting"],
        ["Cli"] = [.. Core, .. Modules, "Gateway", "Hosting", "Demo", "Client"],
    };

    /// <summary>The only packages that these projects may reference.</summary>
    private static readonly Dictionary<string, string[]> Packages = new()
    {
        ["Codec"] = ["Secp256k1.Net", "Snappier"],   // the curve, see docs/internals/adr/0013-curves.md; the compressor
        ["Sync"] = [],
        ["Client"] = [],   // its users get no dependency
        ["Hosting"] = ["Microsoft.Extensions.Hosting", "Microsoft.Extensions.Hosting.Systemd"],   // no System.CommandLine
    };

    /// <summary>Returns the references of a project under src that the architecture does not allow.</summary>
    public static IEnumerable<string> ForbiddenArrows(SourceFile project)
    {
        string name = NameOf(project.Parts);
        if (!Arrows.TryGetValue(name, out string[]? allowed))
        {
            yield return $"{project.Path} is not in the map of projects.";
            yield break;
        }

        XDocument document = XDocument.Parse(project.Text);
        foreach (string target in Targets(document, project))
        {
            if (!allowed.Contains(target)) yield return $"{name} refers to {target}; it may refer to {List(allowed)} only.";
        }

        if (!Packages.TryGetValue(name, out string[]? packages)) yield break;
        foreach (XElement reference in document.Descendants("PackageReference")
            .Concat(document.Descendants("FrameworkReference")))
        {
            string package = reference.Attribute("Include")?.Value ?? "";
            if (!packages.Contains(package))
                yield return $"{name} refers to the package {package}; it may refer to {List(packages)} only.";
        }
    }

    /// <summary>
    /// Returns projects that the code uses without a direct reference, and references that it does not use. References are
    /// transitive, so checking the project file alone is not enough.
    /// </summary>
    public static IEnumerable<string> HiddenArrows(SourceFile project, IEnumerable<SourceFile> code)
    {
        string name = NameOf(project.Parts);
        XDocument document = XDocument.Parse(project.Text);
        IEnumerable<string> everywhere = document.Descendants("Using").Select(u => u.Attribute("Include")?.Value ?? "");
        string[] used =
        [
            .. code.SelectMany(QualifiedProjectNames).Concat(everywhere).SelectMany(c => ProjectName().Matches(c))
                .Select(m => m.Groups[1].Value).Distinct().Where(u => u != name),
        ];
        string[] named = [.. Targets(document, project).Where(t => t != Orleans)];
        foreach (string target in used.Except(named)) yield return $"{name} uses {target}, which its project file does not name.";
        foreach (string target in named.Except(used)) yield return $"{name} refers to {target} and does not use it.";
    }

    /// <summary>Finds folders of a project that import themselves through other folders.</summary>
    public static IEnumerable<string> FolderCycles(IEnumerable<SourceFile> code)
    {
        ILookup<string, string> imports = (
            from file in code
            let folder = "OpSync." + string.Join('.', file.Parts[1..^1])
            from import in file.Nodes<UsingDirectiveSyntax>()
            select (folder, Target: $"{import.Name}")).Distinct().ToLookup(i => i.folder, i => i.Target);
        foreach (string start in imports.Select(i => i.Key))
        {
            HashSet<string> reached = [];
            Queue<string> open = new([start]);
            while (open.TryDequeue(out string? next))
            {
                foreach (string target in imports[next].Where(reached.Add)) open.Enqueue(target);
            }

            if (reached.Contains(start)) yield return $"{start} is part of an import cycle.";
        }
    }

    /// <summary>Returns projects missing from the solution, and solution entries that do not exist.</summary>
    public static IEnumerable<string> SolutionGaps(string solution, IEnumerable<string> projects)
    {
        string[] listed = [.. ProjectEntry().Matches(solution).Select(m => m.Groups[1].Value.Replace('\\', '/'))];
        string[] existing = [.. projects];
        foreach (string path in existing.Except(listed)) yield return $"The solution does not list {path}.";
        foreach (string path in listed.Except(existing)) yield return $"The solution lists {path}, which does not exist.";
    }

    private static IEnumerable<string> Targets(XDocument document, SourceFile project)
    {
        if (document.Descendants("UsesOrleans").Any(e => e.Value.Trim() == "true")) yield return Orleans;
        foreach (XElement reference in document.Descendants("ProjectReference"))
        {
            string include = (reference.Attribute("Include")?.Value ?? "").Replace('\\', '/');
            string path = Path.GetRelativePath(
                "/", Path.GetFullPath(Path.Combine("/", Path.GetDirectoryName(project.Path)!, include)));
            string[] parts = path.Replace('\\', '/').Split('/');
            yield return parts[0] == "src" ? NameOf(parts) : path;
        }
    }

    /// <summary>Returns the name of a project under src, such as <c>Silo</c> or <c>Modules.Heads</c>.</summary>
    private static string NameOf(string[] pathParts) => string.Join('.', pathParts[1..^1]);

    private static string List(string[] names) => names.Length == 0 ? "nothing" : string.Join(", ", names);

    private static IEnumerable<string> QualifiedProjectNames(SourceFile file) =>
        file.Nodes<IdentifierNameSyntax>().Where(n => n.Identifier.Text == "OpSync")
            .Select(n => $"{($"{n.Parent}" == "OpSync.Modules" ? n.Parent!.Parent : n.Parent)}");

    [GeneratedRegex(@"\bOpSync\.(Modules\.\w+|\w+)")]
    private static partial Regex ProjectName();

    [GeneratedRegex("\"([^\"]+\\.csproj)\"")]
    private static partial Regex ProjectEntry();
}
