using System.Collections;
using System.Text.Json;
using Federation.Standalone;
using Federation.Standalone.Run;
using Tests.Unit.Cli;
using YamlDotNet.RepresentationModel;

namespace Tests.Unit.Operations;

/// <summary>What helm would install from the chart in deploy/kubernetes. No cluster is asked.</summary>
internal sealed class HelmRelease(IReadOnlyList<YamlNode> resources, string notes)
{
    /// <summary>The folder with the chart and the example values.</summary>
    public static string Folder { get; } = Path.Combine(SourceTree.Root, "deploy", "kubernetes");

    public string Notes => notes;

    /// <summary>The template of the pods of the region or the witness.</summary>
    public YamlNode Pod => Assert.Single(OfKind("StatefulSet"))["spec"]["template"];

    /// <param name="values">The text of a values file.</param>
    public static async Task<HelmRelease> RenderAsync(string values)
    {
        var run = await TryAsync(values);
        Assert.True(run.Code == 0, run.Errors);
        using var release = JsonDocument.Parse(run.Output);
        var manifest = new YamlStream();
        manifest.Load(new StringReader(release.RootElement.GetProperty("manifest").GetString()!));
        return new([.. manifest.Documents.Select(static document => document.RootNode)], release.RootElement.GetProperty("info").GetProperty("notes").GetString()!);
    }

    /// <summary>Runs `helm install` as a trial, for a release named eu. Skips the test if this machine has no helm.</summary>
    public static async Task<FedRun> TryAsync(string values)
    {
        var helm = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator).Select(static folder => Path.Combine(folder, "helm")).FirstOrDefault(File.Exists);
        Assert.SkipWhen(helm is null, "helm is not on this machine");
        string[] arguments = ["install", "eu", Path.Combine(Folder, "federation"), "--namespace", "fed", "--dry-run=client", "--values", "-", "--output", "json"];
        return await Programs.RunAsync(new(helm, arguments), values);
    }

    public IEnumerable<YamlNode> OfKind(string kind) => resources.Where(resource => (string?)resource["kind"] == kind);

    /// <summary>Returns the options of a pod's process. Fails the test if `fed run --check` would find a mistake, with the certificate that the notes ask for.</summary>
    /// <param name="folder">Stands for the pod's file system.</param>
    public async Task<FederationOptions> CheckAsync(int ordinal, string folder)
    {
        var name = (string)Assert.Single(OfKind("StatefulSet"))["metadata"]["name"]!;
        var words = notes.Split('\n').Single(static line => line.Contains("fed cert", StringComparison.Ordinal)).Replace("'", "", StringComparison.Ordinal).Trim().Split(' ');
        var created = await Fed.RunAsync([.. words[1..].Select(word => word == "certs" ? folder : word)]);
        Assert.True(created.Code == 0, created.Errors);
        var container = Pod["spec"]["containers"][0];
        foreach (var mount in ((YamlSequenceNode)container["volumeMounts"]).Select(static mount => (string)mount["mountPath"]!))
        {
            var secret = Directory.CreateDirectory(folder + mount).FullName;
            foreach (var (file, key) in new[] { ("certificate.pem", "tls.crt"), ("key.pem", "tls.key"), ("authority.pem", "ca.crt") })
            {
                File.Copy(Path.Combine(folder, name, file), Path.Combine(secret, key), overwrite: true);
            }

            await File.WriteAllTextAsync(Path.Combine(secret, "access-key"), "dummy\n");
            await File.WriteAllTextAsync(Path.Combine(secret, "secret-key"), "dummy\n");
            await File.WriteAllTextAsync(Path.Combine(secret, "operators"), $"alice admin {new string('a', 64)}\n");
        }

        var files = (YamlMappingNode)Assert.Single(OfKind("ConfigMap"))["data"];
        foreach (var file in files.Children)
        {
            await File.WriteAllTextAsync($"{folder}/etc/federation/config/{file.Key}", (string?)file.Value);
        }

        var text = ((string)files["region.yaml"]!).Replace("/etc/federation/", $"{folder}/etc/federation/", StringComparison.Ordinal);
        var (options, mistakes) = RegionFile.Read(ConfigFile.Parse("region.yaml", text, new Hashtable(VariablesOf(container, name, ordinal)), isPublic: true));
        Assert.Empty(mistakes);
        return options!;
    }

    /// <summary>The variables as Kubernetes sets them. The value of each secret is the name of its key. Pod 3 has no zone.</summary>
    private static Dictionary<string, string> VariablesOf(YamlNode container, string name, int ordinal)
    {
        var variables = new Dictionary<string, string>();
        foreach (var variable in ((YamlSequenceNode)container["env"]).Cast<YamlMappingNode>())
        {
            var source = variable.Children.TryGetValue("valueFrom", out var from) ? ((YamlMappingNode)from).Children.Single() : default;
            variables[(string)variable["name"]!] = source.Key?.ToString() switch
            {
                null => variables.Aggregate((string)variable["value"]!, static (text, known) => text.Replace($"$({known.Key})", known.Value, StringComparison.Ordinal)),
                "secretKeyRef" => (string)source.Value["key"]!,
                _ => (string?)source.Value["fieldPath"] switch
                {
                    "metadata.name" => $"{name}-{ordinal}",
                    "metadata.labels['apps.kubernetes.io/pod-index']" => $"{ordinal}",
                    "metadata.labels['topology.kubernetes.io/zone']" => ordinal == 3 ? "" : $"az{ordinal}",
                    _ => "",
                },
            };
        }

        return variables;
    }
}
